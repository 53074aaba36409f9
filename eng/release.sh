#!/usr/bin/env bash
# Builds kvserver and kvctl of an earlier release, for tests of old programs beside new ones:
#
#   eng/release.sh VERSION   in artifacts/releases/VERSION; does nothing when they are there. A commit works too.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

version=${1:?a version or a commit}
target=$PWD/artifacts/releases/$version
# The sources stay for eng/released-tests.sh.
sources=$PWD/artifacts/releases/sources/$version
if [ -x "$target/kvctl" ] && [ -d "$sources" ]; then
  exit 0
fi

commit=$(commit_of "$version")
half=$target.half
log=$PWD/artifacts/release.log
rm -rf "$target" "$half" "$sources"
mkdir -p "$half" "$sources"
git archive "$commit" | tar -x -C "$sources"
compiler=kvstore-$$
trap 'stop_compiler "$compiler" >/dev/null 2>&1 || true' EXIT
for project in Kv.Server Kv.Ctl; do
  (cd "$sources" && DOTNET_TieredPGO=0 dotnet build "src/$project" -c Release -p:RunAnalyzers=false -v q --nologo \
    -p:UseSharedCompilation=true -p:SharedCompilationId="$compiler") >"$log" 2>&1 </dev/null ||
    stop "$project does not build at $version (whole output: $log)"
  cp -r "$sources/src/$project/bin/Release/net10.0/." "$half/"
done
mv "$half" "$target"
say "kvserver and kvctl of $version are in $target, after $SECONDS s"
