#!/usr/bin/env bash
# Sets up, builds and runs one tier of the tests. The last line is `N passed, N failed[, N skipped]`.
#
#   ./test.sh [PROJECT...]          the default tier: deterministic tests, and a smoke set on real processes
#   ./test.sh --long [PROJECT...]   the slow tests on real processes and the random tests, with a new seed; on Linux
#
# KV_TEST_SEED repeats the seed of an earlier run. Each project's output and results are in artifacts/test-results.
# This script, run.sh, and what they call for the default tier also have to work with the bash 3.2 of macOS.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/eng/environment.sh"

tier=default
targets=(tests/Kv.Runner)
for argument in "$@"; do
  if [ "$argument" = --long ] && [ "$1" = --long ]; then
    tier=long
  elif [ -f "tests/$argument/$argument.csproj" ]; then
    targets+=("tests/$argument")
  else
    stop "'$argument' is no test project; usage: ./test.sh [--long] [PROJECT...]"
  fi
done
[ "${#targets[@]}" -gt 1 ] || targets=(KvStore.sln)
[ "$tier" = default ] || [ "$(uname -s)" = Linux ] || stop "the long tier needs Linux"

# Stores run in sessions of their own, so no signal to this script reaches them. They inherit this mark.
export KV_TEST_RUN=$$-$RANDOM$RANDOM
kill_own_processes() {
  local id
  for id in $(env -u KV_TEST_RUN grep -lzx "KV_TEST_RUN=$KV_TEST_RUN" /proc/[0-9]*/environ 2>/dev/null); do
    kill -KILL "${id//[^0-9]/}" 2>/dev/null || true
  done
}
trap kill_own_processes EXIT

eng/setup.sh
say "building"
# Release: what is tested is what ships, and invariants stay on in it.
for target in "${targets[@]}"; do
  build_release "$target"
done
if [ "$tier" = long ]; then
  eng/setup.sh --long
  eng/publish.sh kvctl
  use_native_server
  for version in $(released_versions); do
    eng/release.sh "$version"
  done
  # The companion packages of 0.4.0 and 0.5.0 accept any later client, so their tests always run.
  for version in $(printf '%s\n' 0.4.0 0.5.0 "$(judging_versions)" | sort -u); do
    eng/released-tests.sh "$version"
  done
  export KV_TEST_SEED=${KV_TEST_SEED:-$SRANDOM}
  say "KV_TEST_SEED=$KV_TEST_SEED"
fi
say "built after $SECONDS s"

# In the background, so that a signal ends this script at once.
tests/Kv.Runner/bin/Release/net10.0/Kv.Runner "$@" &
wait $!
