#!/usr/bin/env bash
# Shows that a change only moved code: the same seeds leave the same traces as at an earlier commit.
#
#   eng/traces.sh COMMIT [N]    N (default 200) seeds from 1 on
#
# What a commit gives is computed once and kept in artifacts/traces. Exit code 1 when a trace differs.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

commit=$(git rev-parse --short "${1:?a commit}")
count=${2:-200}
kept=artifacts/traces/$commit-$count.txt
mkdir -p artifacts/traces

# Of the program in folder $1: seed and trace hash, in the order of the seeds.
traces() {
  "$1/tests/Kv.Simulation/bin/Release/net10.0/Kv.Simulation" --seed 1 --count "$count" --hashes --no-shrink |
    sed -n 's/^seed \([0-9]*\): .* trace \(0x[0-9a-f]*\)$/\1 \2/p' | sort -n
}

if [ ! -s "$kept" ]; then
  sources=$(mktemp -d)
  trap 'rm -rf "$sources"' EXIT
  git archive "$commit" | tar -x -C "$sources"
  (cd "$sources" && dotnet build tests/Kv.Simulation -c Release -p:RunAnalyzers=false -v q --nologo >build.log 2>&1) ||
    stop "Kv.Simulation does not build at $commit"
  traces "$sources" >"$kept.half"
  mv "$kept.half" "$kept"
fi

eng/setup.sh --run-only
build_release tests/Kv.Simulation
traces . >artifacts/traces/now.txt
alike=$(comm -12 <(sort "$kept") <(sort artifacts/traces/now.txt) | wc -l)
say "$alike of $count seeds leave the same trace as at $commit, after $SECONDS s"
[ "$alike" -eq "$count" ]
