#!/usr/bin/env bash
set -euo pipefail

if [ "$1" = configure ]; then
  for user in kvstore kvbackup; do
    getent passwd "$user" >/dev/null ||
      useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$user"
  done
  [ -e /var/backups/kvstore ] || install -d -o kvbackup -g kvbackup -m 750 /var/backups/kvstore
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
fi
