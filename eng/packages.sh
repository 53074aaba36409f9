#!/usr/bin/env bash
# Makes the packages that people install: a folder that serves as a NuGet feed.
#
#   eng/packages.sh                 as they are published, with symbols and sources: artifacts/packages
#   eng/packages.sh --built FOLDER  at once, from the Release build and the native kvserver that are there; for tests
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

libraries=(Kv.Client Kv.Client.Extensions Kv.Client.AspNetCore Kv.Client.Admin Kv.Client.Testing Kv.Embedded)
log=artifacts/pack.log
server=$PWD/artifacts/native

pack() {
  dotnet pack "$@" -c Release -o "$feed" -v q --nologo -p:RunAnalyzers=false >"$log" 2>&1 </dev/null || {
    tail -n 20 "$log" >&2
    stop "'$1' cannot be packed (whole output: $log)"
  }
}

mkdir -p artifacts
case "${1:-}" in
  "")
    feed=$PWD/artifacts/packages
    # Apart from other builds: symbols and sources go into these assemblies.
    how=(--artifacts-path "$PWD/artifacts/packing")
    eng/publish.sh kvserver
    ;;
  --built)
    feed=${2:?a folder for the packages}
    how=(--no-build)
    [ -x "$server/kvserver" ] || stop "there is no native kvserver: run eng/publish.sh kvserver"
    ;;
  *) stop "unknown argument '$1'; use no argument or --built FOLDER" ;;
esac

rm -rf "$feed"
for project in "${libraries[@]}"; do
  pack "src/$project" "${how[@]}"
done
pack src/Kv.Ctl "${how[@]}" -p:KvServerFolder="$server/"
pack src/Kv.Embedded "${how[@]}" -p:KvServerFolder="$server/"
pack src/Kv.Server "${how[@]}" -p:KvServerTool="$server/"
say "$(find "$feed" -name '*.nupkg' -printf '%f\n' | sort | paste -sd' ' -) in $feed, after $SECONDS s"
