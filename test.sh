#!/usr/bin/env bash
# Sets up, builds and runs one tier of the tests. The last line is `N passed, N failed[, N skipped]`.
#
#   ./test.sh            the quick tier: unit tests, a few seeds, and one test on real processes for each feature
#   ./test.sh --sweeps   many seeds and parameters, which .ci/run adds
#   ./test.sh --clients  lints and tests the libraries for TypeScript, Java and Go, which .ci/run adds; on Linux
#   ./test.sh --long     the slow tests on real processes, and the random tests with a new seed; on Linux
#
# Each tier takes one of these:
#   NAME...    only these projects (Kv.Raft.Tests), directories of tests (Standby) or classes (KillTests)
#   --resume   the tests of the tier's last run that have failed or have not run
#   --failed   the tests of the tier's last run that have failed
#
# KV_TEST_SEED repeats the seed of an earlier run. The logs are in artifacts/test-results.

# This script, run.sh, and what they call for the quick tier also have to work with the bash 3.2 of macOS.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/eng/environment.sh"

runner=tests/Kv.Runner/bin/Release/net10.0/Kv.Runner
is_long=false
is_clients=false
for argument in "$@"; do
  case "$argument" in
    --long) is_long=true ;;
    --clients) is_clients=true ;;
    -h | --help) exec sed -n '2,/^$/s/^# \{0,1\}//p' test.sh ;;
  esac
done
[[ $is_long$is_clients != *true* ]] || [ "$(uname -s)" = Linux ] || stop "this tier needs Linux"

# Stores run in sessions of their own, so no signal to this script reaches them. They inherit this mark.
export KV_TEST_RUN=$$-$RANDOM$RANDOM
kill_own_processes() {
  local id
  for id in $(env -u KV_TEST_RUN grep -lzx "KV_TEST_RUN=$KV_TEST_RUN" /proc/[0-9]*/environ 2>/dev/null); do
    kill -KILL "${id//[^0-9]/}" 2>/dev/null || true
  done
}
trap kill_own_processes EXIT
# One compiler process serves all builds of the long tier, also those of its tests.
[ "$is_long" = false ] || export SharedCompilationId=kvstore-$$

eng/setup.sh
[ "$is_clients" = false ] || eng/clients.sh --lint
say "building"
target=KvStore.sln
if [ "$#" -gt 0 ]; then
  # The runner checks the arguments before the long build.
  build_release tests/Kv.Runner
  projects=$("$runner" --projects "$@")
  if [ "$is_long" = false ] && [ -d "tests/$projects" ]; then
    target=tests/$projects
  fi
fi
if [ "$is_long" = true ]; then
  eng/setup.sh --long
  # The native compiler mostly uses one core, so the other builds run beside it.
  eng/publish.sh >/dev/null &
  publishing=$!
fi
# Release: what is tested is what ships, and invariants stay on in it.
build_release "$target"
if [ "$is_long" = true ]; then
  eng/clients.sh
  eng/release.sh "$(last_release)"
  say "waiting for the native kvserver and kvctl"
  wait "$publishing"
  export KV_TEST_KVSERVER=$PWD/artifacts/native/kvserver KV_TEST_KVCTL=$PWD/artifacts/native/kvctl
fi
say "built after $SECONDS s"

# In the background, so that a signal ends this script at once.
"$runner" "$@" &
wait $!
