#!/usr/bin/env bash
# Copies a built program and compiles its assemblies ahead of time, for tests that start it often.
#
#   eng/ahead.sh CROSSGEN2 FRAMEWORKS FROM TO    does nothing when TO is as new as FROM
set -euo pipefail

compiler=$1
frameworks=$2
from=$3
to=$4

if [ -e "$to" ] && [ -z "$(find "$from" -maxdepth 1 -name '*.dll' -newer "$to")" ]; then
  exit 0
fi

half=$to.half
rm -rf "$half"
mkdir -p "$(dirname "$to")"
cp -r "$from" "$half"
references=()
for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
  references+=(-r "$(printf '%s\n' "$frameworks/$framework"/10.* | sort -V | tail -n 1)/*.dll")
done
# The programs share most of their assemblies, and a change touches few. Each is compiled once.
compiled=$(dirname "$to")/compiled
mkdir -p "$compiled"
for assembly in "$from"/*.dll; do
  name=$(basename "$assembly")
  if ! cmp -s "$assembly" "$compiled/$name.source"; then
    "$compiler" "$assembly" -o "$compiled/$name" -r "$from/*.dll" "${references[@]}" \
      --targetos linux --targetarch "$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')" -O >"$half/ahead.log"
    cp "$assembly" "$compiled/$name.source"
  fi
  cp "$compiled/$name" "$half/"
done
rm -rf "$to"
mv "$half" "$to"
touch "$to"
