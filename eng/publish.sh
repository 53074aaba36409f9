#!/usr/bin/env bash
# Builds kvserver and kvctl as native programs for this machine's platform, in artifacts/native. They need no .NET.
#
#   eng/publish.sh            both programs
#   eng/publish.sh kvserver   the server alone
#   eng/publish.sh kvctl      the command line alone
#   eng/publish.sh test       both, then runs kvctl against a store
#
#   eng/publish.sh --platform RID [PROGRAM]
#     on Linux x64, for linux-arm64, linux-musl-x64 or win-x64, in artifacts/platforms/RID
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

# Apart from what other builds leave: these are for one platform. The debug symbols stay here.
build=$PWD/artifacts/publish
out=artifacts/native
platform=
suffix=
how=(--use-current-runtime -p:KvNative=true)
if [ "${1:-}" = --platform ]; then
  platform=${2:?a runtime identifier}
  shift 2
  build+=-$platform
  out=artifacts/platforms/$platform
  how=(-r "$platform")
  case "$platform" in
    linux-arm64) how+=(-p:KvNative=true -p:ObjCopyName=aarch64-linux-gnu-objcopy) ;;
    # Native AOT needs the platform's own linker and C library, so these carry the runtime.
    linux-musl-x64) how+=(-p:KvSelfContained=true) ;;
    win-x64) how+=(-p:KvSelfContained=true) && suffix=.exe ;;
    *) stop "unknown platform '$platform'; use linux-arm64, linux-musl-x64 or win-x64" ;;
  esac
fi

publish() {
  local project=$1 program=$2
  eng/setup.sh --native "$platform"
  dotnet restore "$project" "${how[@]}" --artifacts-path "$build" -v q
  # Without the commit in the assemblies, only a change of the sources compiles them again.
  build_release "$project" "${how[@]}" --artifacts-path "$build" -t:Publish -p:_IsPublishing=true \
    -p:PublishDir="$build/$program/" -p:EnableSourceControlManagerQueries=false
  mkdir -p "$out"
  cp --remove-destination "$build/$program/$program$suffix" "$build/$program"/*rocksdb* "$out"
  say "$out/$program$suffix: $(du -h "$out/$program$suffix" | cut -f1), after $SECONDS s"
}

test_native() {
  dotnet restore tests/Kv.Ctl.Tests -v q --nologo
  build_release tests/Kv.Ctl.Tests
  KV_TEST_KVCTL=$PWD/artifacts/native/kvctl KVSERVER_PATH=$PWD/artifacts/native/kvserver \
    tests/Kv.Ctl.Tests/bin/Release/net10.0/Kv.Ctl.Tests -noColor -noLogo -showLiveOutput -class Kv.Ctl.Tests.NativeProgramTests
}

[[ "${1:-}" =~ ^(kvserver|kvctl|test)?$ ]] || stop "unknown argument '$1'; use no argument, kvserver, kvctl or test"
[ "${1:-}" = kvctl ] || publish src/Kv.Server kvserver
[ "${1:-}" = kvserver ] || publish src/Kv.Ctl kvctl
[ "${1:-}" != test ] || test_native
