#!/usr/bin/env bash
# Lays out the C# files that changed since 0.2.0 as .editorconfig says, and wraps their comments at 120 columns.
#
#   eng/format.sh           changes files
#   eng/format.sh --check   changes nothing, exit code 1 when it would
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

changed=$(changed_files '*.cs')
[ -n "$changed" ] || exit 0
mapfile -t files <<<"$changed"

# The build of eng/lint.sh enforces the other style rules. Leaving them out here saves loading every project.
case "${1:-}" in
  "")
    # The one that leaves long code lines names them; they are yours to break.
    eng/wrap-comments.py "${files[@]}" || true
    dotnet format whitespace --folder --include "${files[@]}"
    ;;
  --check) dotnet format whitespace --folder --verify-no-changes --include "${files[@]}" ;;
  *) stop "unknown argument '$1'; use no argument or --check" ;;
esac
