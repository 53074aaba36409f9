#!/usr/bin/env bash
# Checks the files that changed since 0.2.0: C# with the formatter, scripts with shellcheck. Changes nothing.
# The dashboard's scripts go through Biome and TypeScript's checker, Python through Ruff and mypy,
# and the workflow through actionlint.
# Last, the solution is built with the compiler's analyzers, which other builds skip.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

command -v shellcheck >/dev/null 2>&1 || stop "shellcheck is not installed"
changed_files '*.sh' '.ci/*' | xargs --no-run-if-empty --delimiter '\n' shellcheck --external-sources
eng/format.sh --check
eng/setup.sh --lint
artifacts/browser/node_modules/.bin/biome ci --error-on-warnings
artifacts/browser/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 \
  --module es2022 src/Kv.Server/Dashboard/{types.d.ts,web/*.js}
PATH=$PWD/artifacts/tools/lint/bin:$PWD/artifacts/tools/workflows/bin:$PATH
hash ruff mypy actionlint || stop "install ruff, mypy and actionlint, or micromamba"
actionlint
for folder in clients/python bench/turns; do
  (cd "$folder" && ruff check --no-cache && ruff format --no-cache --check && mypy --cache-dir ../../artifacts/mypy)
done
build_release KvStore.sln -p:KvLint=true
say "the linters and formatters found nothing, after $SECONDS s"
