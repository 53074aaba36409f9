#!/usr/bin/env bash
# Sets up, builds and runs one tier of the tests. The last line is `N passed, N failed[, N skipped]`.
#
#   ./test.sh [PROJECT...]          the default tier: deterministic tests, and a smoke set on real processes
#   ./test.sh --long [PROJECT...]   the slow tests on real processes and the random tests, with a new seed
#
# KV_TEST_SEED repeats the seed of an earlier run. Each project's output and results are in artifacts/test-results.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/eng/environment.sh"

results=artifacts/test-results
projects_at_once=3
# Every test has a limit of its own. This one stops a project that hangs outside its tests.
project_seconds=3600

tier=default
filter=(-trait- Tier=Long -trait- Tier=Soak)
if [ "${1:-}" = --long ]; then
  shift
  tier=long
  filter=(-trait Tier=Long -trait Tier=Seeded -trait- Tier=Soak)
  projects_at_once=1
  export KV_TEST_SEED=${KV_TEST_SEED:-$SRANDOM}
fi

projects=("$@")
targets=("${@/#/tests/}")
if [ "$#" -eq 0 ]; then
  # The two longest start first.
  mapfile -t projects < <(printf '%s\n' Kv.Simulation.Tests Kv.Cluster.Tests tests/*.Tests | sed 's|^tests/||' |
    awk '!seen[$0]++')
  targets=(KvStore.sln)
fi
for project in "${projects[@]}"; do
  [ -f "tests/$project/$project.csproj" ] || stop "'$project' is no test project; usage: ./test.sh [--long] [PROJECT...]"
done

# Stores run in sessions of their own, so no signal to this script reaches them. They inherit this mark.
export KV_TEST_RUN=$$-$SRANDOM
kill_own_processes() {
  local id
  for id in $(env -u KV_TEST_RUN grep -lzx "KV_TEST_RUN=$KV_TEST_RUN" /proc/[0-9]*/environ 2>/dev/null); do
    kill -KILL "${id//[^0-9]/}" 2>/dev/null || true
  done
}
trap kill_own_processes EXIT

run_project() {
  local project=$1 exit_code=0
  # Most processes of the tests live for seconds, and would spend half of that on profiles of their own code, and on
  # compiling again what has run 30 times: only what runs 512 times (0x200) is worth it. Mapping compiled code twice
  # costs them another twentieth, and a killed one would leave the sockets for debuggers in the temporary folder.
  local -a runtime=(DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=200)
  runtime+=(DOTNET_EnableWriteXorExecute=0 DOTNET_EnableDiagnostics=0)
  # 16 MiB between collections, as the native kvserver has.
  runtime+=(DOTNET_GCgen0size=1000000)
  # The simulator computes for minutes in one process: profiles pay there, and so do 64 MiB between collections.
  # Without a delay it leaves unoptimized code sooner. Its buffers below 2 MiB are short-lived, and need no full
  # collection.
  if [ "$project" = Kv.Simulation.Tests ]; then
    runtime=(DOTNET_GCgen0size=4000000 DOTNET_TC_CallCountingDelayMs=0 DOTNET_GCLOHThreshold=200000)
    runtime+=(DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0)
  fi
  env "${runtime[@]}" timeout --kill-after=20 "$project_seconds" "tests/$project/bin/Release/net10.0/$project" \
    -noColor -noLogo "${filter[@]}" -xml "$results/$project.xml" >"$results/$project.log" 2>"$results/$project.err" \
    </dev/null || exit_code=$?
  echo "$exit_code" >"$results/$project.exit"
  grep -vE '^ +(Discovering|Discovered|Starting|Finished): |^=== TEST EXECUTION SUMMARY| Total: 0$' \
    "$results/$project.log" || true
}

passed=0
failed=0
skipped=0

# Adds the runner's summary line to the sums. A project that crashed, or ran no test of the default tier, has failed.
add_up() {
  local project=$1 exit_code log total=0 failures=0 skips=0
  local summary='Total: ([0-9]+)(, Errors: ([0-9]+), Failed: ([0-9]+), Skipped: ([0-9]+), Not Run: ([0-9]+))?'
  exit_code=$(<"$results/$project.exit")
  log=$(grep -E "^ +$project +Total: " "$results/$project.log" | tail -n 1 || true)
  if [[ "$log" =~ $summary ]]; then
    failures=$((BASH_REMATCH[3] + BASH_REMATCH[4]))
    skips=$((BASH_REMATCH[5]))
    total=$((BASH_REMATCH[1] - BASH_REMATCH[6]))
    passed=$((passed + total - BASH_REMATCH[4] - skips))
  fi
  if [ "$failures" -eq 0 ] && { [ "$exit_code" -ne 0 ] || [ "$total:$tier" = 0:default ]; }; then
    say "$project failed: it reported $total tests and exited with code $exit_code"
    tail -n 20 "$results/$project.err"
    failures=1
  fi
  failed=$((failed + failures))
  skipped=$((skipped + skips))
}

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
  say "KV_TEST_SEED=$KV_TEST_SEED"
fi
say "built after $SECONDS s"

rm -rf "$results"
mkdir -p "$results"
for project in "${projects[@]}"; do
  [ "$(jobs -pr | wc -l)" -lt "$projects_at_once" ] || wait -n
  run_project "$project" &
done
wait

for project in "${projects[@]}"; do
  add_up "$project"
done
say "done after $SECONDS s"
if [ "$skipped" -gt 0 ]; then
  say "$passed passed, $failed failed, $skipped skipped"
else
  say "$passed passed, $failed failed"
fi
[ "$failed" -eq 0 ]
