#!/usr/bin/env bash
# Gets a machine ready: checks the .NET SDK, installs the Debian packages that are missing, restores NuGet packages.
# Does nothing, and needs no network, when everything is there. The tools of the tests are optional: where they cannot
# be installed their tests are skipped, except with CI=true.
#
#   eng/setup.sh             everything that building and testing needs
#   eng/setup.sh --run-only  only what ./run.sh needs
#   eng/setup.sh --native    only what eng/publish.sh needs to make a native program; a platform may follow
#   eng/setup.sh --long      only what the long test tier needs besides
#   eng/setup.sh --clients   only what eng/clients.sh needs besides
#   eng/setup.sh --emulated  only what eng/platforms.sh needs besides
#   eng/setup.sh --lint      only what eng/lint.sh needs besides
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

purpose=all
platform=${2:-}
case "${1:-}" in
  "") ;;
  --run-only) purpose=run ;;
  --native) purpose=native ;;
  --long) purpose=long ;;
  --clients) purpose=clients ;;
  --emulated) purpose=emulated ;;
  --lint) purpose=lint ;;
  *) stop "unknown argument '$1'; use no argument, --run-only, --native, --long, --clients, --emulated or --lint" ;;
esac

check_sdk() {
  local wanted
  wanted=$(sed -n 's/.*"version": *"\([^"]*\)".*/\1/p' global.json)
  command -v dotnet >/dev/null 2>&1 || stop "no 'dotnet' in PATH: install the .NET SDK $wanted or a later feature band"
  dotnet --version >/dev/null 2>&1 \
    || stop "global.json asks for the .NET SDK $wanted or a later feature band; installed: $(dotnet --list-sdks | awk '{print $1}' | paste -sd' ' -)"
}

# The interpreters that the tests try, in the same order.
has_python_module() {
  local python
  for python in /usr/bin/python3 python3; do
    if command -v "$python" >/dev/null 2>&1 && "$python" -c "import $1" >/dev/null 2>&1; then
      return 0
    fi
  done
  return 1
}

# Prints the Debian packages that are missing, one a line.
missing_packages() {
  case "$purpose:$platform" in
    native:win-x64) command -v zip >/dev/null 2>&1 || echo zip ;;
    native:linux-musl-x64) ;;
    native:*)
      command -v clang >/dev/null 2>&1 || echo clang
      [ -e /usr/include/zlib.h ] || echo zlib1g-dev
      ;;
    emulated:*)
      command -v qemu-aarch64 >/dev/null 2>&1 || echo qemu-user
      command -v musl-gcc >/dev/null 2>&1 || echo musl-tools
      command -v unzip >/dev/null 2>&1 || echo unzip
      command -v wine >/dev/null 2>&1 || printf '%s\n' wine wine64
      [ -e /usr/aarch64-linux-gnu/lib/libstdc++.so.6 ] || echo libstdc++6-arm64-cross
      ;;
  esac
  if [ "$platform" = linux-arm64 ]; then
    command -v aarch64-linux-gnu-objcopy >/dev/null 2>&1 || echo binutils-aarch64-linux-gnu
    [ -e /usr/aarch64-linux-gnu/lib/crt1.o ] || echo libc6-dev-arm64-cross
    [ -d /usr/lib/gcc-cross/aarch64-linux-gnu ] || echo "libgcc-$(gcc -dumpversion)-dev-arm64-cross"
  fi
  if [ "$purpose" = long ] || [ "$purpose" = lint ] || [ "$purpose" = clients ]; then
    command -v npm >/dev/null 2>&1 || echo npm
  fi
  if [ "$purpose" = clients ]; then
    # Maven works offline, on Debian's repository.
    for package in maven default-jdk-headless libmaven-{compiler,resources,jar,install}-plugin-java libsurefire-java \
      libjackson2-databind-java junit5 checkstyle gcc libc6-dev; do
      [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || echo "$package"
    done
  fi
  if [ "$purpose" = long ]; then
    command -v chromium >/dev/null 2>&1 || echo chromium
    command -v prometheus >/dev/null 2>&1 || echo prometheus
    command -v ip >/dev/null 2>&1 || echo iproute2
    command -v curl >/dev/null 2>&1 || echo curl
    # Debian's Go libraries bring an older plugin of this name, which has no --version and no optional fields.
    protoc-gen-go --version </dev/null >/dev/null 2>&1 || printf '%s\n' protobuf-compiler protoc-gen-go
    /usr/bin/python3 -c 'import ensurepip, wheel' 2>/dev/null || printf '%s\n' python3-venv python3-wheel
    /usr/bin/python3 -c 'import aiohttp, gevent, gunicorn' 2>/dev/null ||
      printf '%s\n' python3-{aiohttp,gevent,gunicorn}
    command -v ssh-keygen >/dev/null 2>&1 || echo openssh-client
    command -v mkfs.xfs >/dev/null 2>&1 || echo xfsprogs
    command -v mkfs.btrfs >/dev/null 2>&1 || echo btrfs-progs
    command -v haproxy >/dev/null 2>&1 || echo haproxy
    [ -e /usr/lib/nginx/modules/ngx_stream_module.so ] || printf '%s\n' nginx-light libnginx-mod-stream
    command -v socat >/dev/null 2>&1 || echo socat
    command -v spin >/dev/null 2>&1 || printf '%s\n' spin gcc libc6-dev
    command -v systemd-analyze >/dev/null 2>&1 || echo systemd
    command -v wine >/dev/null 2>&1 || printf '%s\n' wine wine64
  fi
  if [ "$purpose" = all ]; then
    has_python_module grpc || echo python3-grpcio
    has_python_module google.protobuf || echo python3-protobuf
    command -v protoc >/dev/null 2>&1 || echo protobuf-compiler
    command -v grpc_python_plugin >/dev/null 2>&1 || echo protobuf-compiler-grpc
    command -v strace >/dev/null 2>&1 || echo strace
    command -v fish >/dev/null 2>&1 || echo fish
    command -v shellcheck >/dev/null 2>&1 || echo shellcheck
  fi
}

report_missing() {
  if [[ "$purpose" != all && "$purpose" != long ]] || [ "${CI:-}" = true ]; then
    stop "$1"
  fi
  say "$1. The tests that need them are skipped."
}

install_packages() {
  local missing
  read -ra missing <<<"$(missing_packages | xargs)"
  if [ "${#missing[@]}" -eq 0 ]; then
    return
  fi

  if [ "$(id -u)" -ne 0 ] || [ ! -e /etc/debian_version ]; then
    report_missing "missing: ${missing[*]}. Install these Debian packages as root, or their equivalents"
    return
  fi

  say "installing ${missing[*]}"
  local log=artifacts/apt-get.log
  mkdir -p artifacts
  {
    apt-get update -q &&
      DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}"
  } >"$log" 2>&1 </dev/null || {
    tail -n 15 "$log" >&2
    report_missing "apt-get could not install ${missing[*]} (whole output: $log)"
    return
  }

  read -ra missing <<<"$(missing_packages | xargs)"
  [ "${#missing[@]}" -eq 0 ] || report_missing "installed, yet still not found: ${missing[*]}"
}

# NuGet finds out by itself, without a network, that nothing has to be fetched.
restore() {
  local attempt log=artifacts/restore.log
  mkdir -p artifacts
  say "restoring the NuGet packages of $1"
  for attempt in 1 2 3; do
    if DOTNET_TieredPGO=0 dotnet restore "$1" -m:1 -v q >"$log" 2>&1 </dev/null; then
      return
    fi
    [ "$attempt" -eq 3 ] || sleep 2
  done
  tail -n 15 "$log" >&2
  stop "NuGet packages of $1 could not be restored (whole output: $log)"
}

# Installs the packages that a directory's package.json names. Without Node.js the tests that need them are skipped.
install_node_modules() {
  local from=$1 folder=$2 log=artifacts/npm.log
  if [ "$folder/node_modules/.package-lock.json" -nt "$from/package-lock.json" ] || ! command -v npm >/dev/null; then
    return
  fi
  mkdir -p "$folder"
  cp "$from"/package*.json "$folder"
  # npm waits 10 seconds and then a minute before it tries again what a registry did not answer.
  npm ci --prefix "$folder" --ignore-scripts --no-audit --no-fund \
    --fetch-retries 5 --fetch-retry-mintimeout 500 --fetch-retry-maxtimeout 5000 >"$log" 2>&1 </dev/null ||
    say "npm could not install what $from needs, and its tests are skipped (whole output: $log)"
}

# Installs programs that Debian lacks from conda-forge, into the directory of artifacts/tools that is named first.
# Without micromamba they have to be in PATH.
install_programs() {
  local folder=$PWD/artifacts/tools/$1 log=artifacts/micromamba.log
  shift
  if [ ! -x "$folder/bin/${1%%=*}" ] && command -v micromamba >/dev/null; then
    micromamba create -y -p "$folder" --override-channels -c conda-forge "$@" >"$log" 2>&1 </dev/null ||
      report_missing "micromamba could not install $* (whole output: $log)"
  fi
}

# The same for libraries and programs of another platform, without what they depend on.
install_foreign() {
  local folder=$PWD/artifacts/tools/$1 platform=$2 log=artifacts/micromamba.log
  shift 2
  if [ ! -d "$folder/conda-meta" ] && command -v micromamba >/dev/null; then
    micromamba create -y -p "$folder" --platform "$platform" --no-deps --override-channels -c conda-forge "$@" \
      >"$log" 2>&1 </dev/null || report_missing "micromamba could not install $* (whole output: $log)"
  fi
}

check_sdk
install_packages
case "$purpose" in
  all)
    install_node_modules tests/Kv.Rpc.Tests/js artifacts/js
    restore KvStore.sln
    ;;
  long)
    install_node_modules tests/browser artifacts/browser
    install_programs long grpcurl
    install_programs valkey valkey-server
    install_programs backup restic rclone
    install_programs kubernetes etcd kubernetes-server kubernetes-client
    install_programs python 'python>=3.14' aiohttp gevent gunicorn
    install_foreign windows win-64 dotnet-runtime=10 dotnet-aspnetcore=10
    ;;
  clients)
    install_node_modules tests/browser artifacts/browser
    install_programs go go=1.23 go-nocgo
    install_programs staticcheck staticcheck
    install_programs java google-java-format=1.35
    ;;
  emulated) install_foreign arm64 linux-aarch64 openssl=3 ;;
  lint)
    install_node_modules tests/browser artifacts/browser
    install_programs lint ruff=0.16 mypy=2
    install_programs workflows actionlint
    restore KvStore.sln
    ;;
  run) restore eng/run.slnf ;;
  native) ;; # For another platform than a build's, so that publishing restores by itself.
esac
