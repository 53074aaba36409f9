#!/usr/bin/env bash
# Builds kvserver and kvctl as native programs for this machine's platform, in artifacts/native. They need no .NET.
#
#   eng/publish.sh            both programs
#   eng/publish.sh kvserver   the server alone
#   eng/publish.sh kvctl      the command line alone
#   eng/publish.sh test       both, then runs kvctl against a store
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

# Apart from what other builds leave: these are for one platform. The debug symbols stay here.
build=$PWD/artifacts/publish

publish() {
  local project=$1 program=$2
  local -a how=(--use-current-runtime -p:KvNative=true --artifacts-path "$build")
  eng/setup.sh --native
  dotnet restore "$project" "${how[@]}" -v q
  # Without the commit in the assemblies, only a change of the sources compiles them again.
  build_release "$project" "${how[@]}" -t:Publish -p:_IsPublishing=true -p:PublishDir="$build/$program/" \
    -p:RunAnalyzers=false -p:EnableSourceControlManagerQueries=false
  mkdir -p artifacts/native
  cp --remove-destination "$build/$program/$program" "$build/$program"/librocksdb* artifacts/native/
  say "artifacts/native/$program: $(du -h "artifacts/native/$program" | cut -f1), after $SECONDS s"
}

test_native() {
  dotnet restore tests/Kv.Ctl.Tests -v q --nologo
  build_release tests/Kv.Ctl.Tests -p:RunAnalyzers=false
  KV_TEST_KVCTL=$PWD/artifacts/native/kvctl KVSERVER_PATH=$PWD/artifacts/native/kvserver \
    tests/Kv.Ctl.Tests/bin/Release/net10.0/Kv.Ctl.Tests -noColor -noLogo -showLiveOutput -class Kv.Ctl.Tests.NativeProgramTests
}

[[ "${1:-}" =~ ^(kvserver|kvctl|test)?$ ]] || stop "unknown argument '$1'; use no argument, kvserver, kvctl or test"
[ "${1:-}" = kvctl ] || publish src/Kv.Server kvserver
[ "${1:-}" = kvserver ] || publish src/Kv.Ctl kvctl
[ "${1:-}" != test ] || test_native
