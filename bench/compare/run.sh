#!/usr/bin/env bash
# Compares this system with other builds of it and with other systems, on this machine and on one disk. The targets take
# turns, each with three members of its own, and their medians are printed side by side.
#
#   bench/compare/run.sh [OPTION...] TARGET...
#
# The first target is what the others are compared with:
#   kvstore          this checkout's native kvserver, built first; with KVSERVER_PATH nothing is built, and that one runs
#   kvstore=FOLDER   another checkout that is built, with its own client and kvserver: the native one, if that is there
#   server=PATH      another kvserver, such as one of eng/release.sh, with this checkout's client and loads
#   etcd             has no regions: it runs once and is compared with every number of them
#   command=PATH     any program that keeps the contract in README.md beside this script
#
# Options and their defaults:
#   --regions 1,8,1024  --callers 1,64,256  --kinds put,get,scan  --rounds 3  --seconds 5
#   (README.md beside this script defines the other kinds: transactions, YCSB, watches and locks)
#   Each kind gets a new cluster, unless it follows a plus: put+get reads right after the writes.
#   --keys 100000  --value 256    the number of keys that are loaded first, and the bytes of a value
#   --via grpc|http  puts and gets without the client library: unary calls that a store forwards, or HTTP
#   --data FOLDER    where the targets keep their data (TMPDIR, otherwise /tmp)
#
# Each target gets the rest of the environment as it is.
set -euo pipefail
started_in=$PWD
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../eng/environment.sh"

bench=bench/Kv.Bench/bin/Release/net10.0/Kv.Bench
server=src/Kv.Server/bin/Release/net10.0/kvserver
native=artifacts/native/kvserver

regions=1,8,1024
callers=1,64,256
kinds=put,get,scan
rounds=3
seconds=5
keys=
value=
via=
data=${TMPDIR:-/tmp}
targets=()
while [ $# -gt 0 ]; do
  case "$1" in
    --help)
      sed -n '2,/^set /s/^# \{0,1\}//p' bench/compare/run.sh
      exit 0
      ;;
    --regions | --callers | --kinds | --rounds | --seconds | --keys | --value | --via | --data)
      [ $# -ge 2 ] || stop "$1 needs a value (--help shows the options)"
      declare "${1#--}=$2"
      shift
      ;;
    -*) stop "unknown option '$1' (--help shows them all)" ;;
    *) targets+=("$1") ;;
  esac
  shift
done

# Checks that an option is a list of numbers up to a limit.
check_numbers() {
  local option=$1 list=$2 limit=$3 number
  [[ "$list" =~ ^[1-9][0-9]{0,5}(,[1-9][0-9]{0,5})*$ ]] || stop "$option: '$list' is no list of numbers, such as 1,64"
  for number in ${list//,/ }; do
    [ "$number" -le "$limit" ] || stop "$option: $number is more than $limit"
  done
}
check_numbers --regions "$regions" 10000
check_numbers --callers "$callers" 10000
[[ "$kinds," =~ ^((put|get|scan|pair|apart|grow|[a-f]|event|crowd|fanout|watched|lock)[,+])+$ ]] ||
  stop "--kinds: '$kinds' is no list of put, get, scan, pair, apart, grow, a to f, event, crowd, fanout, watched and lock"
[[ "$keys" =~ ^([1-9][0-9]{3,7})?$ ]] || stop "--keys: '$keys' is no number from 1000 to 99999999"
[[ "$value" =~ ^([1-9][0-9]{1,5})?$ && "${value:-28}" -ge 28 ]] ||
  stop "--value: '$value' is no number from 28 to 999999"
[[ "$via" =~ ^(grpc|http)?$ ]] || stop "--via: '$via' is neither grpc nor http"
[[ "$rounds" =~ ^[1-9][0-9]{0,2}$ ]] || stop "--rounds: '$rounds' is no number from 1 to 999"
[[ "$seconds" =~ ^[1-9][0-9]{0,2}$ ]] || stop "--seconds: '$seconds' is no number from 1 to 999"
[ "${#targets[@]}" -gt 0 ] || stop "no target is named, such as kvstore or etcd (--help shows them all)"

from_start() {
  (cd "$started_in" && realpath -m -- "${1:-.}")
}
[ -d "$(from_start "$data")" ] || stop "--data: there is no folder $data"
data=$(from_start "$data")

# For each target: the name of its column, the program that runs the load, and the kvserver that this is to start.
names=()
programs=()
servers=()
for target in "${targets[@]}"; do
  path=$(from_start "${target#*=}")
  case "$target" in
    kvstore)
      names+=(kvstore)
      programs+=("$PWD/$bench")
      servers+=("$(from_start "${KVSERVER_PATH:-$PWD/$native}")")
      ;;
    kvstore=?*)
      for file in "$path/$bench" "$path/$server"; do
        [ -x "$file" ] || stop "$target: there is no $file; build that checkout: dotnet build KvStore.sln -c Release"
      done
      names+=("$(basename "$path")")
      programs+=("$path/$bench")
      if [ -x "$path/$native" ]; then servers+=("$path/$native"); else servers+=("$path/$server"); fi
      ;;
    server=?*)
      [[ -f "$path" && -x "$path" ]] || stop "$target: $path is no program"
      names+=("$(basename "$(dirname "$path")")")
      programs+=("$PWD/$bench")
      servers+=("$path")
      ;;
    etcd)
      command -v etcd >/dev/null || stop "etcd is not installed: apt-get update && apt-get install etcd-server"
      names+=(etcd)
      programs+=("$PWD/bench/compare/etcd-cluster.sh")
      servers+=("")
      ;;
    command=?*)
      if [ ! -f "$path" ] || [ ! -x "$path" ]; then
        stop "$target: $path is no program"
      fi
      names+=("$(basename "$path" .sh)")
      programs+=("$path")
      servers+=("")
      ;;
    *) stop "unknown target '$target': kvstore, kvstore=FOLDER, server=PATH, etcd or command=PATH" ;;
  esac
done

if [ -z "${KVSERVER_PATH:-}" ]; then
  say "building"
  eng/publish.sh kvserver
  dotnet restore bench/Kv.Bench -v q
  build_release bench/Kv.Bench
fi
[ -x "$bench" ] || stop "there is no $bench: dotnet build bench/Kv.Bench -c Release"

results=artifacts/compare/$(date +%Y%m%d-%H%M%S)-$$
mkdir -p "$results"
results=$PWD/$results
work=$(mktemp -d "$data/kvcompare-XXXXXX")

# Prints the process ids of the target that runs. Some have left its session, but all have inherited its TMPDIR.
target_processes() {
  grep -lszxF -- "TMPDIR=$work" /proc/[0-9]*/environ | cut -d / -f 3 || true
}

# Ends what is left of a target: in order, and after ten seconds at once.
end_target() {
  local ids signal=TERM tries
  for ((tries = 0; ; tries++)); do
    mapfile -t ids < <(target_processes)
    [ "${#ids[@]}" -gt 0 ] || return 0
    [ "$tries" -lt 100 ] || signal=KILL
    if [ "$tries" -eq 0 ] || [ "$signal" = KILL ]; then
      kill -s "$signal" "${ids[@]}" 2>/dev/null || true
    fi
    sleep 0.1
  done
}

trap 'end_target; rm -rf "$work"' EXIT
trap 'say "stopped; $bench --report $results shows the runs so far" >&2; exit 130' INT TERM

failures=0
# Runs one target with all numbers of callers. In the background, so that a signal need not wait for its end.
run_target() {
  local i=$1 kind=$2 groups=$3
  local log="$results/$((i + 1))-${names[i]}.log"
  TMPDIR=$work KVSERVER_PATH=${servers[i]} "${programs[i]}" --kinds "${kind//+/,}" --concurrency "$callers" \
    --seconds "$seconds" --regions "${groups/any/1}" --json "$results/$((i + 1))-$groups-${names[i]}.json" \
    ${keys:+--keys "$keys"} ${value:+--value "$value"} ${via:+--via "$via"} >>"$log" 2>&1 </dev/null &
  wait $! || {
    failures=$((failures + 1))
    say "${names[i]} failed (whole output: $log):" >&2
    tail -n 5 "$log" >&2
  }
  end_target
  rm -rf "${work:?}"/*
}

# Target by target in the innermost loop: a machine's speed drifts over minutes.
for ((round = 1; round <= rounds; round++)); do
  for kind in ${kinds//,/ }; do
    for count in ${regions//,/ }; do
      say "round $round of $rounds: $kind, regions: $count"
      for i in "${!targets[@]}"; do
        if [ "${targets[i]}" != etcd ]; then
          run_target "$i" "$kind" "$count"
        elif [ "$count" = "${regions%%,*}" ]; then
          run_target "$i" "$kind" any
        fi
      done
    done
  done
done

compgen -G "$results/*.json" >/dev/null || stop "every run failed, see above"
{
  say ""
  say "$(nproc) cores, $(awk -F ': ' '/^model name/ { print $2; exit }' /proc/cpuinfo), $(df --output=fstype "$work" |
    tail -n 1) on $(df --output=source "$work" | tail -n 1); runs of $seconds s; ${targets[*]}"
  "$bench" --report "$results"
} | tee "$results/report.txt"
say ""
say "all runs: $results"
[ "$failures" -eq 0 ] || stop "$failures runs failed, see above"
