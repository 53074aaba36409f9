#!/usr/bin/env bash
# Builds what lets an earlier release judge this build, which has to be built already. The long tier runs the results.
#
#   eng/released-tests.sh VERSION
#
# It writes into artifacts/releases, the first two once per machine:
#   VERSION/packages   the release's libraries, as packages
#   sources/VERSION    the release's tests of its companion packages, compiled with those packages
#   suites/VERSION     the release's tests, compiled again with today's projects; only for the last two releases
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

version=${1:?a version}
eng/release.sh "$version"
sources=$(readlink "artifacts/releases/sources/$version")
packages=$PWD/artifacts/releases/$version/packages
suite=$PWD/artifacts/releases/suites/$version
exceptions=tests/Kv.Cluster.Tests/Releases/exceptions.txt

# Builds those of the projects that the release has, as one solution.
build_projects() {
  local solution=$1 root=${1%/*} project
  shift
  {
    echo '<Solution>'
    for project in "$@"; do
      [ ! -d "$root/$project" ] || echo "<Project Path=\"$project/$(basename "$project").csproj\" />"
    done
    echo '</Solution>'
  } >"$solution"
  dotnet restore "$solution" -v q </dev/null
  # Otherwise the projects outside the solution would be built for debugging.
  build_release "$solution" -p:ShouldUnsetParentConfigurationAndPlatform=false -p:RunAnalyzers=false
}

build_own() {
  build_projects "$sources/libraries.slnx" src/Kv.{Client,Client.{Admin,AspNetCore,Extensions,Testing},Embedded,Orleans}
  build_projects "$sources/tests.slnx" tests/Kv.{Client.Extensions,Orleans}.Tests
  dotnet pack "$sources/libraries.slnx" -c Release --no-build -o "$packages.half" -v q --nologo \
    -p:ShouldUnsetParentConfigurationAndPlatform=false </dev/null
  mv "$packages.half" "$packages"
}

unpack_suite() {
  rm -rf "$suite"
  mkdir -p "$suite"
  git archive "$(commit_of "$version")" -- . :!src :!clients/python/src | tar -x -C "$suite"
  # Tests find programs by their paths. Projects get today's real paths, so that nothing is compiled twice.
  ln -s "$PWD/src" "$suite/src"
  ln -s "$PWD/clients/python/src" "$suite/clients/python/src"
  find "$suite" -name '*.csproj' -exec sed -i "s|\"\.\./\.\./src/|\"$PWD/src/|" {} +
  cp Directory.Build.props Directory.Packages.props "$suite"
  awk -v version="$version" '$1 ~ version && $2 ~ /\.cs$/ { print $2 }' "$exceptions" | (cd "$suite/tests" && xargs -r rm)
  # The long tier names native programs, so the suite need not compile any ahead of time.
  : >"$suite/eng/ahead.sh"
}

build_suite() {
  local inputs
  inputs=$(sha256sum "$PWD"/{eng/released-tests.sh,Directory.{Build,Packages}.props,"$exceptions"})
  if [ "$inputs" != "$(cat "$suite/inputs" 2>/dev/null)" ]; then
    unpack_suite
    say "$inputs" >"$suite/inputs"
  fi
  build_projects "$suite/tests.slnx" tests/Kv.{Client,Client.Extensions,Cluster,Ctl,Orleans,Server}.Tests
}

lock "$sources/../lock"
[ -d "$packages" ] || build_own 9>&-
exec 9>&-
if grep -qxF "$version" <<<"$(judging_versions)"; then
  build_suite
fi
say "the tests of $version are built, after $SECONDS s"
