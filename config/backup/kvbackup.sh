#!/usr/bin/env bash
# Backs a cluster up into a new directory below BACKUPS, named by the time, verifies it, and removes older backups.
#
#   KVCTL_SEEDS=host:7400,... kvbackup.sh [--points] BACKUPS [KEEP] [METRIC]
#
# Without --points every run takes a full backup, and the newest KEEP (7) stay.
#
# With --points, which is meant for a run every 15 minutes, most runs take a differential backup. All restore points of
# the last 4 hours stay, one for each hour of the last day, and one full backup for each of the last KEEP days. If
# RESTIC_REPOSITORY is set, restic uploads each point with its base.
#
# The cluster records the time of each backup that was verified, after its upload if any, for status and alert.
# METRIC is a file for node_exporter's textfile collector, such as /var/lib/prometheus/node-exporter/kv_backup.prom. It
# gets the time at which that backup finished. KVBACKUP_OPTIONS has options for 'kvctl backup'.
set -euo pipefail

fail() {
  echo "kvbackup.sh: $2" >&2
  exit "$1"
}

takes_points=false
if [ "${1:-}" = --points ]; then
  takes_points=true
  shift
fi
backups=${1:?"usage: kvbackup.sh [--points] BACKUPS [KEEP] [METRIC]"}
keep=${2:-7}
metric=${3:-}
[[ "$keep" =~ ^[1-9][0-9]*$ ]] || fail 2 "KEEP is '$keep', no number from 1 on"
[[ ! "$backups" =~ ^([A-Za-z][A-Za-z0-9+.-]+://|(s3|gs|b2|azure|swift|sftp|rest|rclone):) ]] ||
  fail 2 "BACKUPS is the URL '$backups'; give a local directory, and set RESTIC_REPOSITORY for the upload"
read -ra options <<<"${KVBACKUP_OPTIONS:-}"
if $takes_points && [[ " ${options[*]} " == *" --per-region "* ]]; then
  fail 2 "a restore point shows one moment; remove --per-region from KVBACKUP_OPTIONS"
fi

# cron looks for programs in /usr/bin and /bin alone.
PATH=$PATH:/usr/local/bin
command -v kvctl >/dev/null || fail 1 "there is no kvctl in $PATH"
uploads=false
if $takes_points && [ -n "${RESTIC_REPOSITORY:-}" ]; then
  command -v restic >/dev/null || fail 1 "RESTIC_REPOSITORY is set, and there is no restic in $PATH"
  uploads=true
elif [ -n "${RESTIC_REPOSITORY:-}" ]; then
  echo "kvbackup.sh: warning: this backup is not uploaded; RESTIC_REPOSITORY needs --points" >&2
fi

hour=3600
day=$((24 * hour))

# Prints the names of the directories that match the pattern and hold the file, the oldest first. A full backup is named
# kv-TIME, and a differential kv-TIME-diff. Its base is the newest full backup before it.
names_with() {
  local name
  for name in $(find -H "$backups" -mindepth 1 -maxdepth 1 -type d -name "$1" -printf '%f\n' | LC_ALL=C sort); do
    [ ! -e "$backups/$name/$2" ] || echo "$name"
  done
}

full_backups() {
  names_with 'kv-*Z' manifest.json
}

all_backups() {
  { full_backups && names_with 'kv-*Z-diff' manifest.json; } | LC_ALL=C sort
}

# Leaves out the backups that a wrong clock has dated in the future.
until_now() {
  LC_ALL=C awk -v now="$name" 'substr($0, 1, length(now)) <= now'
}

seconds_of() {
  date -u -d "${1:3:8} ${1:12:2}:${1:14:2}:${1:16:2}" +%s
}

bytes_of() {
  du -sb "$backups/$1" | cut -f 1
}

# Before the backup, so that runs which fail night after night leave only one directory.
remove_unfinished() {
  local name
  for name in $(names_with 'kv-*Z' unfinished.json) $(names_with 'kv-*Z-diff' unfinished.json); do
    [ -e "$backups/$name/manifest.json" ] || rm -r "${backups:?}/$name"
  done
}

# Prints the full backup on which a differential can be based. Prints nothing when a full backup is due.
choose_base() {
  local base newest
  base=$(full_backups | until_now | tail -n 1)
  newest=$(all_backups | until_now | tail -n 1)
  if [ -z "$base" ] || [ -e "$backups/.full-is-due" ] || [ $((started - $(seconds_of "$base"))) -ge "$day" ]; then
    return
  fi
  if [ "$newest" = "$base" ] || [ $((4 * $(bytes_of "$newest"))) -le "$(bytes_of "$base")" ]; then
    echo "$base"
  fi
}

take_backup() {
  local folder=$backups/$1 code
  shift
  kvctl backup "$folder" "$@" "${options[@]}"
  kvctl backup verify "$folder" >/dev/null || {
    # It must not count as a backup, and the next run removes it.
    code=$?
    mv "$folder/manifest.json" "$folder/unfinished.json"
    exit "$code"
  }
}

keep_newest_full() {
  local name
  for name in $(full_backups | head -n "-$keep"); do
    rm -r "${backups:?}/$name"
  done
}

# Keeps the first point of each hour and the first full backup of each day, so that what was kept stays kept.
thin_out_points() {
  local name base="" age oldest_day
  local -A kept=() hours=() days=()
  oldest_day=$(full_backups | cut -c 4-11 | uniq | tail -n "$keep" | sed -n 1p)
  for name in $(all_backups); do
    age=$((started - $(seconds_of "$name")))
    if [[ "$name" != *-diff ]]; then
      base=$name
      [[ -n "${days[${name:3:8}]:-}" || "${name:3:8}" < "$oldest_day" ]] || kept[$name]=1
      days[${name:3:8}]=1
    fi
    if [ "$age" -lt $((4 * hour)) ] || { [ "$age" -lt "$day" ] && [ -z "${hours[${name:3:11}]:-}" ]; }; then
      kept[$name]=1
      kept[${base:-$name}]=1
    fi
    hours[${name:3:11}]=1
  done
  for name in $(all_backups); do
    [ -n "${kept[$name]:-}" ] || rm -r "${backups:?}/$name"
  done
}

# Each snapshot of restic holds a point and its base, so that it can be restored alone. Its tags name the cluster, whose
# snapshots are thinned out apart from those of a predecessor.
upload() {
  local -a prune=()
  local keys cluster
  [ "$#" -eq 2 ] || prune=(--prune)
  read -r keys cluster < <(kvctl backup list "$backups" -o plain |
    awk -F '\t' -v name="$1" '$1 == name { print $4, $7 }')
  if [ "$keys" = 0 ]; then
    # A new cluster that waits for its restore must not become the latest snapshot.
    echo "kvbackup.sh: the cluster has no keys, so nothing is uploaded"
    return
  fi
  # A run that was killed leaves a lock, which restic removes only when its owner is gone.
  restic unlock --quiet
  (cd "$backups" && restic backup --quiet --tag kvstore --tag "$cluster" -- "$@")
  restic forget --quiet --tag kvstore --group-by tags --keep-within 4h --keep-hourly 24 --keep-daily "$keep" "${prune[@]}"
}

# The backup is good even if this fails, as it does with stores before 0.4.0.
record() {
  kvctl backup verify "$backups/$1" --record >/dev/null ||
    echo "kvbackup.sh: warning: the cluster has not recorded the backup $1" >&2
}

take_point() {
  local name=$1 base next=0
  [ ! -s "$backups/.next-point" ] || next=$(<"$backups/.next-point")
  # A longer wait comes from a wrong clock, or would leave a day without a backup.
  if [ "$started" -lt "$next" ] && [ $((next - started)) -lt "$day" ] && [ -n "$(full_backups)" ]; then
    echo "kvbackup.sh: no backup before $(date -u -d "@$next" '+%F %T UTC'): backups read at most a quarter of the time"
    exit 0
  fi

  base=$(choose_base)
  local -a names=("$name")
  local -a how=()
  if [ -n "$base" ]; then
    names=("$name-diff" "$base")
    how=(--base "$backups/$base")
  fi
  # If a differential fails, its base may be corrupt or of another cluster.
  touch "$backups/.full-is-due"
  take_backup "${names[0]}" "${how[@]}"
  rm "$backups/.full-is-due"
  echo $((started + 4 * ($(date +%s) - started))) >"$backups/.next-point"
  # Also if the upload fails: the disk must not fill up while the bucket is unreachable.
  thin_out_points
  ! $uploads || upload "${names[@]}"
  record "${names[0]}"
}

mkdir -p "$backups"
# Another run would take this one's directory for a failed backup.
exec 9<"$backups"
! command -v flock >/dev/null || flock 9 || true
started=$(date +%s)
name=kv-$(date -u -d "@$started" +%Y%m%dT%H%M%SZ)
remove_unfinished
if $takes_points; then
  take_point "$name"
else
  take_backup "$name"
  # Among the timer's points, a manual run must not remove the bases of differentials.
  if [ -e "$backups/.next-point" ]; then thin_out_points; else keep_newest_full; fi
  record "$name"
fi

if [ -n "$metric" ]; then
  [ -d "$(dirname "$metric")" ] || fail 1 "the backup is good, but the directory of the metric $metric does not exist"
  printf 'kv_backup_finished_seconds %s\n' "$(date +%s)" >"$metric.next"
  mv "$metric.next" "$metric"
fi
