#!/usr/bin/env bash
# Calls bench/turns/compare.py, whose README describes the method, once for each number of regions:
#
#   bench/compare/run.sh [--regions 1,8,1024] [--callers 1,64,256] [--kinds put,get,scan] [--rounds 3] [--seconds 5]
#                        [--keys N] [--value BYTES] [--via grpc|http] [--data FOLDER] TARGET...
#
# A target is kvstore, kvstore=FOLDER, server=PATH, etcd or command=PATH. Each gets ROUNDS times SECONDS for a load.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
regions=1,8,1024 callers=1,64,256 kinds=put,get,scan rounds=3 seconds=5
arguments=()
while [ $# -gt 0 ]; do
  case "$1" in
    --help) exec sed -n '2,/^set /s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" ;;
    --regions | --callers | --kinds | --rounds | --seconds) declare "${1#--}=${2:?$1 needs a value}" && shift ;;
    --data) export TMPDIR=${2:?$1 needs a value} && shift ;;
    kvstore) arguments+=("${root@Q}") ;;
    kvstore=*) arguments+=("$(printf %q "${1#*=}")") ;;
    server=*) arguments+=("${root@Q} KVSERVER_PATH=$(printf %q "$(realpath -m -- "${1#*=}")")") ;;
    *) arguments+=("$1") ;;
  esac
  shift
done
if ! [[ "$rounds,$seconds" =~ ^[1-9][0-9]*,[1-9][0-9]*$ ]]; then
  echo "run.sh: --rounds and --seconds take numbers from 1" >&2
  exit 2
fi

loads=
for kind in ${kinds//[,+]/ }; do
  for count in ${callers//,/ }; do
    loads+=,$kind:$count
  done
done
for count in ${regions//,/ }; do
  echo "regions: $count"
  python3 "$root/bench/turns/compare.py" --regions "$count" --loads "${loads#,}" --seconds $((rounds * seconds)) \
    "${arguments[@]}"
done
