#!/usr/bin/env bash
# Sourced by every script here: the repository root as working folder, and a .NET command line that leaves nothing
# running behind it and needs nothing of the user's own configuration.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Without a home folder neither the SDK nor NuGet can run; give them one inside the clone.
export HOME="${HOME:-$PWD/artifacts/home}"
export DOTNET_NOLOGO=1
export DOTNET_CLI_TELEMETRY_OPTOUT=1
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false
export DOTNET_ADD_GLOBAL_TOOLS_TO_PATH=false
export DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true
export DOTNET_CLI_USE_MSBUILD_SERVER=0
export MSBUILDDISABLENODEREUSE=1

# A program's launcher does not look for .NET in PATH, so it would miss an SDK that was only unpacked.
if [ -z "${DOTNET_ROOT:-}" ] && command -v dotnet >/dev/null; then
  DOTNET_ROOT=$(dotnet --list-sdks | sed -n '1s|.*\[\(.*\)/sdk\]$|\1|p')
  export DOTNET_ROOT
fi

say() {
  printf '%s\n' "$*"
}

# Builds one project or solution as it ships; further arguments go to the build. It names each finished project. If it
# fails, it prints each error once, and where the rest is. One compiler process serves all projects, which takes a third
# of the time, and is stopped afterwards, unless the caller has named it in SharedCompilationId for further builds.
build_release() {
  local target=$1 compiler=${SharedCompilationId:-kvstore-$$} result=0 log nodes
  shift
  # Scripts may build side by side.
  log=artifacts/build-$(basename "$0" .sh).log
  mkdir -p artifacts
  # The compiler uses several cores by itself, and each further MSBuild process compiles its own code again.
  nodes=$((($(getconf _NPROCESSORS_ONLN) + 1) / 2))
  # The compiler runs too briefly to gain from profiles of its own code, or from optimizing what it calls fewer than
  # 4,096 (0x1000) times. It need not map that code twice, or spin while it waits.
  DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=1000 DOTNET_EnableWriteXorExecute=0 \
    DOTNET_GCgen0size=10000000 DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 \
    dotnet build "$target" -c Release --no-restore -v m --nologo -m:"$nodes" \
    -p:UseSharedCompilation=true -p:SharedCompilationId="$compiler" "$@" 2>&1 </dev/null |
    tee "$log" | show_progress || result=$?
  [ -n "${SharedCompilationId:-}" ] || stop_compiler "$compiler" >>"$log" 2>&1 || true
  [ "$result" -eq 0 ] || {
    grep -E '(error|warning) [A-Z]+[0-9]+' "$log" | sort -u | head -n 40 >&2 || tail -n 40 "$log" >&2
    stop "$target does not build (whole output: $log)"
  }
}

# MSBuild reports each finished project as "NAME -> PATH".
show_progress() {
  local project arrow
  while read -r project arrow _; do
    [ "$arrow" != '->' ] || say "built $project ($SECONDS s)"
  done
}

# Without this it would end by itself, after ten minutes.
stop_compiler() {
  local sdk
  sdk=$(dotnet --list-sdks | sed -n "s|^$(dotnet --version) \[\(.*\)\]\$|\1|p")/$(dotnet --version)
  dotnet "$sdk/Roslyn/bincore/VBCSCompiler.dll" -shutdown "-pipename:$1"
}

# Has the tests on real processes start the native kvserver, which users install.
use_native_server() {
  eng/publish.sh kvserver
  export KV_TEST_KVSERVER=$PWD/artifacts/native/kvserver
}

# Waits for the lock on a file, and holds it on descriptor 9. What may outlive the script is started with 9>&-.
lock() {
  exec 9>"$1"
  flock 9
}

# The table of releases in CHANGELOG.md, as lines of "version commit", without the version in development.
releases() {
  awk -F ' *[|`]+ *' '/^\| [0-9.]+ \| `/ { print $2, $4 }' CHANGELOG.md
}

last_release() {
  releases | awk 'NR == 1 { print $1 }'
}

# Prints the commit of a released version, or the argument itself if it is another commit.
commit_of() {
  local commit
  commit=$(releases | awk -v version="$1" '$1 == version { print $2 }')
  git cat-file -e "${commit:-$1}^{commit}" 2>/dev/null ||
    stop "'$1' is no release in CHANGELOG.md and no commit of this clone; a shallow clone needs git fetch --unshallow"
  say "${commit:-$1}"
}

# The files that match the patterns and changed since 0.2.0. Older files predate the formatter and shellcheck.
changed_files() {
  local since
  since=$(commit_of 0.2.0) || exit 1
  git diff --name-only --diff-filter=d "$since" -- "$@"
  git ls-files --others --exclude-standard -- "$@"
}

# Says why on stderr and stops the script.
stop() {
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit 1
}
