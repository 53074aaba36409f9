#!/usr/bin/env bash
# Backs a cluster up into a folder of its own below BACKUPS, named by the time, and removes older backups.
#
#   KVCTL_SEEDS=host:7400,... kvbackup.sh BACKUPS [KEEP] [METRIC]
#
# KEEP (7) whole backups stay. METRIC is a file for node_exporter's textfile collector, such as
# /var/lib/prometheus/node-exporter/kv_backup.prom: it says when the last backup was finished. Further options for
# 'kvctl backup' come from KVBACKUP_OPTIONS.
set -euo pipefail

backups=${1:?"usage: kvbackup.sh BACKUPS [KEEP] [METRIC]"}
keep=${2:-7}
metric=${3:-}
[[ "$keep" =~ ^[1-9][0-9]*$ ]] || { echo "kvbackup.sh: KEEP is '$keep', no number from 1 on" >&2; exit 2; }

# cron looks for programs in /usr/bin and /bin alone.
PATH=$PATH:/usr/local/bin
command -v kvctl >/dev/null || { echo "kvbackup.sh: there is no kvctl in $PATH" >&2; exit 1; }

folder=$backups/kv-$(date -u +%Y%m%dT%H%M%SZ)
read -ra options <<<"${KVBACKUP_OPTIONS:-}"
mkdir -p "$backups"
kvctl backup "$folder" "${options[@]}"
kvctl backup verify "$folder" >/dev/null

if [ -n "$metric" ]; then
  printf 'kv_backup_finished_seconds %s\n' "$(date +%s)" >"$metric.next"
  mv "$metric.next" "$metric"
fi

# Names order as times. What earlier runs did not finish goes as well.
whole=0
for old in $(find -H "$backups" -mindepth 1 -maxdepth 1 -type d -name 'kv-*Z' -printf '%f\n' | sort -r); do
  if [ -e "$backups/$old/manifest.json" ]; then
    whole=$((whole + 1))
    [ "$whole" -gt "$keep" ] || continue
  elif [ ! -e "$backups/$old/unfinished.json" ]; then
    continue
  fi
  rm -r "${backups:?}/$old"
done
