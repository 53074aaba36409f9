#!/usr/bin/env bash
# Builds kvserver and kvctl of an earlier release, for tests of old programs beside new ones:
#
#   eng/release.sh VERSION   a commit works too
#
# Each release is built once per machine, in ~/.cache/kvstore/releases or under XDG_CACHE_HOME. The clone gets links:
# artifacts/releases/VERSION to the programs, and artifacts/releases/sources/VERSION to their sources.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

version=${1:?a version or a commit}
commit=$(commit_of "$version")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/kvstore/releases/$(git rev-parse "$commit^{commit}")

build() {
  local project
  # The tests start these programs hundreds of times, so they are compiled ahead of time.
  local how=(--use-current-runtime -p:SelfContained=false -p:PublishReadyToRun=true)
  say "building $version in $cache"
  rm -rf "$cache/sources" "$cache/programs.half"
  mkdir "$cache/sources"
  git archive "$commit" | tar -x -C "$cache/sources"
  for project in "$cache"/sources/src/Kv.{Server,Ctl}; do
    dotnet restore "$project" "${how[@]}" -v q </dev/null
    build_release "$project" "${how[@]}" -t:Publish -p:_IsPublishing=true -p:PublishDir="$project/bin/published/" \
      -p:RunAnalyzers=false >/dev/null
    cp -r "$project/bin/published/." "$cache/programs.half"
  done
  mv "$cache/programs.half" "$cache/programs"
  say "built kvserver and kvctl of $version, after $SECONDS s"
}

link() {
  [ "$(readlink "$2")" != "$1" ] || return 0
  mkdir -p "$(dirname "$2")"
  rm -rf "$2"
  ln -s "$1" "$2"
}

mkdir -p "$cache"
lock "$cache/lock"
[ -d "$cache/programs" ] || build 9>&-
link "$cache/programs" "artifacts/releases/$version"
link "$cache/sources" "artifacts/releases/sources/$version"
