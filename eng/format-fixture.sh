#!/usr/bin/env bash
# Writes a data folder of the current format with what it has to hold, for tests/Kv.Cluster.Tests/Fixtures. Run it in
# Release once a format is final; its commit is the last that is known to write this format.
#
#   eng/format-fixture.sh FILE.tar.gz
#
# The archive holds expected.jsonl and pg/, a playground of three stores without their reserve files: regions that were
# split and merged, tables and write-ahead logs, a sequence, deletes and a label, a value that has ended, a transaction
# over three regions, the deletes that a watch makes regions remember, a user, values in blob files;
# one store was stopped, two were ended by SIGKILL.
set -euo pipefail
[[ $# == 1 ]] || { printf 'usage: eng/format-fixture.sh FILE.tar.gz\n' >&2; exit 2; }
archive=$(realpath "$1")
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

folder=$(mktemp -d)
export KVSERVER_PATH="$PWD/src/Kv.Server/bin/Release/net10.0/kvserver"
kvctl="$PWD/src/Kv.Ctl/bin/Release/net10.0/kvctl"
playground=
trap '[[ -z $playground ]] || kill "$playground" 2>/dev/null || true; rm -rf "$folder"' EXIT

start() {
  "$kvctl" playground --data "$folder/pg" >"$folder/playground.log" 2>&1 &
  playground=$!
  for _ in $(seq 300); do
    sleep 0.2
    [[ -s $folder/pg/cluster.json ]] || continue
    KVCTL_SEEDS=$(seeds)
    export KVCTL_SEEDS
    "$kvctl" put ready yes >/dev/null 2>&1 && return
  done
  cat "$folder/playground.log" >&2
  exit 1
}

seeds() {
  grep -oE '"client": *"[^"]+"' "$folder/pg/cluster.json" | grep -oE '[^"]+:[0-9]+' | paste -sd,
}

rows() {
  seq -f '%06g' "$1" "$2" | while read -r n; do
    printf '{"key":"user/%s","value":"{\\"id\\": %s, \\"name\\": \\"李雷%s\\", \\"of\\": \\"%s\\"}"}\n' "$n" "$n" "$n" "$3"
  done
}

write_blobs() {
  local store
  for n in $(seq 200); do
    printf '{"key":"large/%s","value":"%0100000d"}\n' $((n % 5)) "$n"
  done >"$folder/large.jsonl"
  for store in store1 store2 store3; do
    until compgen -G "$folder/pg/$store/engine/*.blob" >/dev/null; do
      "$kvctl" import "$folder/large.jsonl"
      sleep 1
    done
  done

  # These keys are written once, and the further rows fill the memtable that holds them.
  head -n 5 "$folder/large.jsonl" | sed 's|large/|blob/|' >"$folder/blobs.jsonl"
  "$kvctl" import "$folder/blobs.jsonl"
  "$kvctl" import "$folder/large.jsonl"
}

start
write_blobs
rows 1 4000 "the first import" >"$folder/rows.jsonl"
"$kvctl" import "$folder/rows.jsonl"
"$kvctl" region split --key user/001000 --key user/002000 --key user/003000
kill "$playground"
wait "$playground" || true

# A start writes what the write-ahead log held into tables; what follows stays in the log.
start
rows 3500 5000 "the second" >"$folder/rows.jsonl"
"$kvctl" import "$folder/rows.jsonl"
"$kvctl" delete-range --start user/000100 --end user/000900 --yes >/dev/null
"$kvctl" watch --once --from-now
"$kvctl" user add reader --role backup --certificate reader
"$kvctl" delete user/001001
"$kvctl" put 0x00 first
"$kvctl" put 0xff last
"$kvctl" region merge --region "$("$kvctl" -o json region list | grep -oE '"id": *[0-9]+' | grep -oE '[0-9]+' | sort -n | tail -n 1)"
"$kvctl" sequence next orders --count 100
"$kvctl" add visits 41
"$kvctl" put short-lived gone --ttl 1s
printf 'absent a/transfer\nput a/transfer done\nadd visits 1\nput z/transfer done\n' | "$kvctl" txn -
sleep 2
"$kvctl" store label --store 2 zone=b
"$kvctl" export "$folder/expected.jsonl"
kill -KILL "$(cat "$folder/pg/store1/LOCK")" "$(cat "$folder/pg/store3/LOCK")"
kill "$playground"
wait "$playground" || true
playground=

tar -C "$folder" --exclude=RESERVE --exclude='store?.log' --sort=name \
  --owner=root --group=root --numeric-owner -czf "$archive" expected.jsonl pg
ls -l "$archive"
