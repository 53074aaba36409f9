#!/usr/bin/env bash
# Builds an archive of the programs, and for Linux with glibc a Debian package. They need no .NET.
#
#   eng/dist.sh [OPTION...]  compiles the programs first; writes to artifacts/dist
#
#   --platform RID  for linux-arm64, linux-musl-x64 or win-x64, instead of this machine
#   --built FOLDER  takes the programs of eng/publish.sh as they are, and compresses quickly; for tests
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

out=artifacts/dist
programs=artifacts/native
name=linux-$(uname -m)
platform=()
is_built=false
gzip_level=6
while [ "$#" -gt 0 ]; do
  case "$1" in
    --platform) platform=(--platform "${2:?a runtime identifier}") programs=artifacts/platforms/$2 name=$2 ;;
    --built) out=${2:?a directory for the packages} is_built=true gzip_level=1 ;;
    *) stop "unknown argument '$1'; use --platform RID or --built FOLDER" ;;
  esac
  shift 2
done
[ "$is_built" = true ] || eng/publish.sh "${platform[@]}"

umask 022
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)

build_debian_package() {
  local glibc architecture
  glibc=$(readelf -VW "$programs"/{kvserver,kvctl,librocksdb.so} | grep -oP 'GLIBC_\K[0-9.]+' | sort -V | tail -n 1)
  architecture=$(dpkg --print-architecture)
  [ "$name" != linux-arm64 ] || architecture=arm64
  ln -s -t "$root/usr/bin" /opt/kvstore/{kvserver,kvctl}
  install -m 644 -t "$root/lib/systemd/system" config/kvserver.service config/backup/kvbackup.timer \
    config/backup/kvarchive.service config/standby/*.service
  install -D -m 644 -t "$root/usr/share/kvstore" config/debian/kvstandby.default
  # The package cannot know whether there is a node_exporter, so its backups write no metric.
  sed 's|^ExecStart=.*|ExecStart=/opt/kvstore/kvbackup.sh --points /var/backups/kvstore 7|' \
    config/backup/kvbackup.service >"$root/lib/systemd/system/kvbackup.service"
  sed "s/@VERSION@/$version/; s/@GLIBC@/$glibc/; s/@ARCHITECTURE@/$architecture/" \
    config/debian/control >"$root/DEBIAN/control"
  install config/debian/postinst.sh "$root/DEBIAN/postinst"
  install config/debian/prerm.sh "$root/DEBIAN/prerm"
  dpkg-deb --root-owner-group -Zgzip "-z$gzip_level" --build "$root" "$out" >/dev/null
  say "the programs need glibc $glibc"
}

mkdir -p "$out" "$root"/{DEBIAN,etc/kvstore,lib/systemd/system,opt/kvstore,usr/bin,usr/share/doc/kvstore}
install -t "$root/opt/kvstore" "$programs"/{kvserver*,kvctl*,*rocksdb*}
cp -r README.md CHANGELOG.md LICENSE docs config "$root/usr/share/doc/kvstore"
install -D -m 644 -t "$root/opt/kvstore/proto/kv/v1" src/Kv.Protocol/proto/kv/v1/*.proto
chmod -R a+rX "$root"
if [ "$name" = win-x64 ]; then
  cp -r "$root/usr/share/doc/kvstore" "$root/opt"
  (cd "$root/opt" && zip -qr - kvstore) >"$out/kvstore-$version-$name.zip"
else
  install -t "$root/opt/kvstore" config/backup/kvbackup.sh
  tar --owner 0 --group 0 -I "gzip -$gzip_level" -cf "$out/kvstore-$version-$name.tar.gz" \
    -C "$root/opt" kvstore -C "$root/usr/share/doc" kvstore
fi

if [ -e "$programs/librocksdb.so" ]; then
  if command -v dpkg-deb >/dev/null; then
    build_debian_package
  else
    say "dpkg-deb is not installed, so there is no Debian package"
  fi
fi
say "$(find "$out" -type f -printf '%f ')in $out"
