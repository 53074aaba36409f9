#!/usr/bin/env bash
# Makes the packages that people install: a folder that serves as a NuGet feed. They carry the portable store, which
# needs only the SDK. On Linux with clang, KvStore.Embedded also depends on a package with this machine's native store.
#
#   eng/packages.sh [OPTION...]  as they are published, with symbols and sources: artifacts/packages
#
#   --portable      leaves the native store out
#   --platform RID  adds the package KvStore.Embedded.RID, for self-contained applications; see eng/publish.sh
#   --built FOLDER  at once, from the Release build and the programs that are there; for tests
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

log=artifacts/pack.log
feed=$PWD/artifacts/packages
# Apart from other builds: symbols and sources go into these assemblies.
how=(--artifacts-path "$PWD/artifacts/packing")
is_built=false
has_native=false
platforms=
if [ "$(uname -s)" = Linux ] && command -v clang >/dev/null; then
  has_native=true
fi
while [ "$#" -gt 0 ]; do
  case "$1" in
    --portable) has_native=false ;;
    --platform) platforms+=" ${2:?a runtime identifier}" && shift ;;
    --built) feed=${2:?a folder for the packages} how=(--no-build) is_built=true && shift ;;
    *) stop "unknown argument '$1'; use --portable, --platform RID or --built FOLDER" ;;
  esac
  shift
done

pack() {
  dotnet pack "$@" "${how[@]}" -c Release -o "$feed" -v q --nologo >"$log" 2>&1 </dev/null || {
    tail -n 20 "$log" >&2
    stop "'$1' cannot be packed (whole output: $log)"
  }
}

mkdir -p artifacts
if [ "$is_built" = false ]; then
  [ "$has_native" = false ] || eng/publish.sh kvserver
  for platform in $platforms; do
    eng/publish.sh --platform "$platform" kvserver
  done
fi

rm -rf "$feed"
pack eng/packages.slnf -p:KvDependsOnNative="$has_native"
if [ "$has_native" = true ]; then
  [ -x artifacts/native/kvserver ] || stop "there is no native kvserver: run eng/publish.sh kvserver"
  pack src/Kv.Embedded -p:KvServerFolder="$PWD/artifacts/native/"
fi
for platform in $platforms; do
  pack src/Kv.Embedded -p:KvServerFolder="$PWD/artifacts/platforms/$platform/" -p:KvPlatform="$platform"
done
say "$(cd "$feed" && echo *.nupkg) in $feed, after $SECONDS s"
