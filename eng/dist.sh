#!/usr/bin/env bash
# Builds a tarball and a Debian package of the native programs, for this machine's architecture.
#
#   eng/dist.sh                 compiles the programs first; writes to artifacts/dist
#   eng/dist.sh --built FOLDER  takes the programs in artifacts/native as they are; for tests
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

case "${1:-}" in
  "") out=artifacts/dist && eng/publish.sh ;;
  --built) out=${2:?a directory for the packages} ;;
  *) stop "unknown argument '$1'; use no argument or --built FOLDER" ;;
esac

umask 022
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
glibc=$(objdump -T artifacts/native/{kvserver,kvctl,librocksdb.so} | grep -oP 'GLIBC_\K[0-9.]+' | sort -V | tail -n 1)

mkdir -p "$out" "$root"/{DEBIAN,etc/kvstore,lib/systemd/system,opt/kvstore,usr/bin,usr/share/doc/kvstore}
install -t "$root/opt/kvstore" artifacts/native/{kvserver,kvctl,librocksdb.so} config/backup/kvbackup.sh
cp -r README.md CHANGELOG.md LICENSE docs config "$root/usr/share/doc/kvstore"
install -D -m 644 -t "$root/opt/kvstore/proto/kv/v1" src/Kv.Protocol/proto/kv/v1/*.proto
chmod -R a+rX "$root"
tar --owner 0 --group 0 -czf "$out/kvstore-$version-linux-$(uname -m).tar.gz" \
  -C "$root/opt" kvstore -C "$root/usr/share/doc" kvstore

if command -v dpkg-deb >/dev/null; then
  ln -s -t "$root/usr/bin" /opt/kvstore/{kvserver,kvctl}
  install -m 644 -t "$root/lib/systemd/system" config/kvserver.service config/backup/kvbackup.timer
  # The package cannot know whether there is a node_exporter, so its backups write no metric.
  sed 's|^ExecStart=.*|ExecStart=/opt/kvstore/kvbackup.sh --points /var/backups/kvstore 7|' \
    config/backup/kvbackup.service >"$root/lib/systemd/system/kvbackup.service"
  sed "s/@VERSION@/$version/; s/@GLIBC@/$glibc/; s/@ARCHITECTURE@/$(dpkg --print-architecture)/" \
    config/debian/control >"$root/DEBIAN/control"
  install config/debian/postinst.sh "$root/DEBIAN/postinst"
  install config/debian/prerm.sh "$root/DEBIAN/prerm"
  dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$out" >/dev/null
else
  say "dpkg-deb is not installed, so there is no Debian package"
fi
say "$(find "$out" -type f -printf '%f ')in $out; they need glibc $glibc"
