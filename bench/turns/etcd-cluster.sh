#!/usr/bin/env bash
# Starts three etcd members on this machine, loads them with Kv.Bench, and ends them. An example of the contract for
# command=PATH in README.md:
#
#   bench/turns/etcd-cluster.sh --kinds put --concurrency 1,64 --seconds 5 --regions 8 --json FILE
#
# FILE is an absolute path. etcd has no regions.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../eng/environment.sh"

work=$(mktemp -d)
members=()
end_members() {
  if [ "${#members[@]}" -gt 0 ]; then
    kill "${members[@]}" 2>/dev/null || true
    wait "${members[@]}" 2>/dev/null || true
  fi
  rm -rf "$work"
}
trap end_members EXIT

# Prints the first of six ports in a row on which nothing listens.
choose_ports() {
  local first i
  while true; do
    first=$((20000 + RANDOM % 10000))
    for i in {0..5}; do
      if grep -qi ":$(printf '%04x' $((first + i))) " /proc/net/tcp; then
        continue 2
      fi
    done
    echo "$first"
    return
  done
}

port=$(choose_ports)
clients=()
peers=()
for i in 0 1 2; do
  clients+=("127.0.0.1:$((port + i))")
  peers+=("http://127.0.0.1:$((port + 3 + i))")
done
for i in 0 1 2; do
  etcd --name "m$i" --data-dir "$work/m$i" --log-level error --quota-backend-bytes 8589934592 \
    --listen-client-urls "http://${clients[i]}" --advertise-client-urls "http://${clients[i]}" \
    --listen-peer-urls "${peers[i]}" --initial-advertise-peer-urls "${peers[i]}" \
    --initial-cluster "m0=${peers[0]},m1=${peers[1]},m2=${peers[2]}" --initial-cluster-state new &
  members+=($!)
done

join() {
  local IFS=,
  echo "$*"
}
bench/Kv.Bench/bin/Release/net10.0/Kv.Bench --etcd "$(join "${clients[@]}")" --pids "$(join "${members[@]}")" "$@"
