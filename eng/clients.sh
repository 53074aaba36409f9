#!/usr/bin/env bash
# The tool chains of the libraries for TypeScript, Java and Go. It needs Debian, whose Maven repository it uses.
#
#   eng/clients.sh                     builds them with their drivers, and their packages into artifacts/clients
#   eng/clients.sh --lint              the same, and runs their formatters and linters, which change nothing
#   eng/clients.sh --bench             the same, and builds their drivers and those of etcd for bench/turns
#   eng/clients.sh --format            lays their code out
#   eng/clients.sh --test LIBRARY      runs a library's own tests against the cluster in KVCTL_SEEDS
#   eng/clients.sh --try LIBRARY DIR   installs it in DIR, and runs the programs DIR/first and DIR/all of LibraryTests
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

root=$PWD
output=$root/artifacts/clients
tools=$root/artifacts/tools
export PATH=$tools/go/bin:$tools/staticcheck/bin:$root/artifacts/browser/node_modules/.bin:$PATH
export GOTOOLCHAIN=local GOPROXY=off GOFLAGS=-buildvcs=false GOPATH=$output/gopath
export MAVEN_OPTS=-XX:TieredStopAtLevel=1
go_module=$(sed -n 's/^module //p' clients/go/go.mod)

maven() {
  mvn --offline --quiet --batch-mode "-Dmaven.repo.local=$output/maven" "$@"
}

format_java() {
  find clients/java/src bench/libraries -name '*.java' -print0 |
    CONDA_PREFIX=$tools/java JAVA_HOME=$tools/java/lib/jvm xargs -0 "$tools/java/bin/google-java-format" "$@"
}

build() {
  eng/setup.sh --clients
  mkdir -p "$output"
  say "building the libraries"
  (
    cd clients/typescript
    [ node_modules/.package-lock.json -nt package-lock.json ] ||
      npm ci --ignore-scripts --no-audit --no-fund --loglevel error --fetch-retries 5 --fetch-retry-mintimeout 500
    rm -rf dist
    npm pack --loglevel error --pack-destination "$output" >"$output/npm.log" || stop "$(cat "$output/npm.log")"
  )
  [ -d "$output/maven" ] || cp -rL /usr/share/maven-repo "$output/maven"
  maven --file clients/java -DskipTests install
  go -C clients/go build -o "$output/go-driver" ./internal/driver
}

lint() {
  biome ci --error-on-warnings clients/typescript bench/libraries
  format_java --dry-run --set-exit-if-changed
  checkstyle -c clients/java/checkstyle.xml clients/java/src bench/libraries
  [ -z "$(gofmt -l clients/go bench/libraries)" ] || stop "gofmt would change $(gofmt -l clients/go bench/libraries)"
  (cd clients/go && go vet ./... && staticcheck ./...)
  build_drivers
}

# Each driver of bench/turns/table.py is a program that is named after its system and its language.
build_drivers() {
  local folder=$output/bench
  rm -rf "$folder"
  mkdir -p "$folder"
  cp bench/libraries/{driver,kvstore}.mts "$folder"
  (cd "$folder" && compile_typescript)
  add_script kvstore-typescript "node $folder/kvstore.mjs"
  copy_jars "$folder"
  javac -Xlint:all,-path -Werror -cp "$folder/*" -d "$folder" bench/libraries/java/*.java
  add_script kvstore-java "java -cp '$folder:$folder/*' Driver"
  add_script etcd-java "java -cp '$folder:$folder/*' Driver"
  go -C bench/libraries/go build -o "$folder/kvstore-go"
}

# Debian's package of etcd's Go client conflicts with protoc-gen-go, so it is only unpacked, with all that it needs.
build_etcd_drivers() {
  local folder=$output/bench sources=$output/etcd-go package
  cp bench/libraries/etcd.mts "$folder"
  npm install --no-audit --no-fund --silent --prefix "$folder" etcd3@1.1.2
  (cd "$folder" && compile_typescript --skipLibCheck)
  add_script etcd-typescript "node $folder/etcd.mjs"
  if [ ! -d "$sources/usr/share/gocode" ]; then
    mkdir -p "$sources"
    # etcd builds with version 1.3 of Go's protobuf, whose files those of 1.5 would replace.
    apt-cache depends --recurse --important golang-etcd-server-dev | grep '^golang-.*-dev$' | grep -v protobuf-1-5 |
      (cd "$sources" && xargs apt-get -qq -o APT::Sandbox::User=root download)
    for package in "$sources"/*.deb; do
      dpkg-deb --extract "$package" "$sources"
    done
  fi
  GO111MODULE=off GOPATH=$sources/usr/share/gocode \
    go -C bench/libraries/go build -tags etcd -gcflags=-lang=go1.23 -o "$folder/etcd-go"
}

add_script() {
  printf '#!/bin/sh\nexec %s "$@"\n' "$2" >"$output/bench/$1"
  chmod +x "$output/bench/$1"
}

# In the working directory, with the built package.
compile_typescript() {
  local modules=$root/clients/typescript/node_modules
  npm install --offline --no-audit --no-fund --silent --prefix . "$output"/kvstore-*.tgz
  "$modules/.bin/tsc" --strict --target es2022 --module nodenext --typeRoots "$modules/@types" --types node "$@" ./*.mts
}

copy_jars() {
  cp "$root"/clients/java/target/kvstore-*.jar /usr/share/java/jackson-{core,databind,annotations}.jar "$1"
}

test_library() {
  case "$1" in
    typescript) node --test clients/typescript/dist/test/*.test.js ;;
    java) maven --file clients/java surefire:test ;;
    go) CGO_ENABLED=1 CC=gcc go -C clients/go test -race -count=1 ./... ;;
  esac
}

try_typescript() {
  cp first first.mts
  { echo 'import { KvError, Range, tuples } from "kvstore";' && cat all; } >all.mts
  compile_typescript
  node first.mjs
  node all.mjs
}

try_java() {
  copy_jars .
  cp first First.java
  { printf 'import java.%s.*;\n' time util util.concurrent && cat all; } >All.java
  java -cp './*' First.java
  java -cp './*' All.java
}

# The first program gets the library from a git URL, and the second from a directory.
try_go() {
  mkdir -p repository/clients one other
  cp -r "$root/clients/go" repository/clients
  git -C repository init --quiet --initial-branch main
  git -C repository add .
  git -C repository -c user.name=test -c user.email=test@example.com commit --quiet --message library
  cp first one/main.go
  sed 's|^\t"fmt"|\t"errors"\n\t"fmt"\n\t"time"\n\t"'"$go_module"'/tuple"|' all >other/main.go
  export GOPATH=$PWD/gopath GOFLAGS='-mod=mod -modcacherw' GOPROXY=direct GOPRIVATE='*' GIT_ALLOW_PROTOCOL=https:file
  export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$PWD/repository.insteadOf
  export GIT_CONFIG_VALUE_0=https://git.invalid/kvstore
  for program in "one git.invalid/kvstore.git/clients/go@main" "other ../repository/clients/go"; do
    go -C "${program% *}" mod init example
    go -C "${program% *}" mod edit -require "$go_module@v0.0.0" -replace "$go_module=${program#* }"
    go -C "${program% *}" run .
  done
}

case "${1:-}" in
  "") build ;;
  --lint)
    build
    lint
    ;;
  --bench)
    build
    build_drivers
    build_etcd_drivers
    ;;
  --format)
    biome check --write clients/typescript bench/libraries
    format_java --replace
    gofmt -w clients/go bench/libraries
    ;;
  --test) test_library "${2:?a library}" ;;
  --try) cd "${3:?a directory}" && "try_$2" ;;
  *) stop "unknown argument '$1'; use no argument, --lint, --bench, --format, --test or --try" ;;
esac
