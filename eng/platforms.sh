#!/usr/bin/env bash
# Builds the archives for other platforms, and runs their programs: arm64 under qemu, musl under its loader, and Windows
# under Wine. Each has to pass the self-test, which includes a kill. Needs Linux 6.7 on x64.
#
#   eng/platforms.sh [RID...]   default: linux-arm64 linux-musl-x64 win-x64
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)

# The self-test starts its own program again, so the kernel has to know qemu; in a namespace, for these processes alone.
run_linux_arm64() {
  local elf='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
  local mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
  # shellcheck disable=SC2016
  QEMU_LD_PREFIX=/usr/aarch64-linux-gnu QEMU_SET_ENV=LD_LIBRARY_PATH=$PWD/artifacts/tools/arm64/lib \
    unshare --user --map-root-user --mount sh -ec \
    'mount -t binfmt_misc none /proc/sys/fs/binfmt_misc; printf %s "$0" >/proc/sys/fs/binfmt_misc/register; exec "$@"' \
    ":arm64:M::$elf:$mask:$(command -v qemu-aarch64):" "$@"
}

# Debian has libstdc++ and OpenSSL only for glibc.
run_linux_musl_x64() {
  local libraries=$work/musl
  if [ ! -d "$libraries" ]; then
    mkdir "$libraries"
    ln -s -t "$libraries" /usr/lib/x86_64-linux-gnu/{libstdc++.so.6,libgcc_s.so.1,libssl.so.3,libcrypto.so.3}
    # Under the name of glibc's loader, on which libstdc++ depends.
    musl-gcc -shared -fPIC -fno-builtin -o "$libraries/ld-linux-x86-64.so.2" tests/platforms/glibc.c
  fi
  LD_LIBRARY_PATH=$libraries "$@"
}

run_win_x64() {
  local program=$1.exe
  shift
  export WINEPREFIX=$work/wine WINEDEBUG=-all LC_ALL=C.UTF-8
  [ -d "$WINEPREFIX" ] || WINEDLLOVERRIDES='mscoree=;mshtml=' wine winecfg -v win10 &>/dev/null
  DOTNET_EnableWriteXorExecute=0 wine "$program" "$@" | tr -d '\r' || true
  wineserver -w
}

[ "$#" -gt 0 ] || set -- linux-arm64 linux-musl-x64 win-x64
eng/setup.sh --emulated
for platform in "$@"; do
  eng/dist.sh --platform "$platform"
  rm -rf "$work/kvstore"
  allowed=none
  if [ "$platform" = win-x64 ]; then
    unzip -q "artifacts/dist/kvstore-$version-$platform.zip" -d "$work"
    allowed=tls # Wine 8 lacks it.
  else
    tar -xzf "artifacts/dist/kvstore-$version-$platform.tar.gz" -C "$work"
  fi
  "run_${platform//-/_}" "$work/kvstore/kvserver" --self-test "$work" | tee "$work/report"
  grep -q '^ok  *store ' "$work/report" || stop "the store of $platform has failed"
  ! grep '^FAILED' "$work/report" | grep -qv "^FAILED  *$allowed " || stop "the self-test of $platform has failed"
  [[ "$("run_${platform//-/_}" "$work/kvstore/kvctl" --version)" == *"$version"* ]] || stop "kvctl of $platform fails"
done
say "the programs for $* have passed, after $SECONDS s"
