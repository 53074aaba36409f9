#!/usr/bin/env bash
# Calls 'kvctl backup rotate', which takes a backup below BACKUPS, verifies it, and removes older ones
# (docs/operate/backup.md).
#
#   KVCTL_SEEDS=host:7400,... kvbackup.sh [--points] BACKUPS [KEEP] [METRIC]
#
# KEEP is its --keep, METRIC its --metric-file, and KVBACKUP_OPTIONS has further options.
set -euo pipefail

read -ra options <<<"${KVBACKUP_OPTIONS:-}"
if [ "${1:-}" = --points ]; then
  options+=(--points)
  shift
fi
backups=${1:?"usage: kvbackup.sh [--points] BACKUPS [KEEP] [METRIC]"}
[ -z "${2:-}" ] || options+=(--keep "$2")
[ -z "${3:-}" ] || options+=(--metric-file "$3")

# cron looks for programs in /usr/bin and /bin alone.
PATH=$PATH:/usr/local/bin
command -v kvctl >/dev/null || { echo "kvbackup.sh: there is no kvctl in $PATH" >&2 && exit 1; }
exec kvctl backup rotate "$backups" "${options[@]}"
