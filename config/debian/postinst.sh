#!/usr/bin/env bash
set -euo pipefail

if [ "$1" = configure ]; then
  for user in kvstore kvbackup; do
    getent passwd "$user" >/dev/null ||
      useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$user"
  done

  # For SFTP, restic runs ssh, which looks for its key in the user's home.
  if [ "$(getent passwd kvbackup | cut -d : -f 6)" = /nonexistent ]; then
    install -d -o kvbackup -g kvbackup -m 700 /var/lib/kvbackup /var/lib/kvbackup/.ssh
    usermod --home /var/lib/kvbackup kvbackup ||
      echo "kvstore: a backup is running; for SFTP, run 'dpkg-reconfigure kvstore' after it" >&2
  fi

  # It will hold the bucket's credentials.
  [ -e /etc/default/kvbackup ] || install -g kvbackup -m 640 /dev/null /etc/default/kvbackup
  # As a conffile, it would stop an unattended upgrade with a question wherever an operator has created the file.
  [ -e /etc/default/kvstandby ] || install -g kvbackup -m 640 /usr/share/kvstore/kvstandby.default /etc/default/kvstandby
  [ -e /var/backups/kvstore ] || install -d -o kvbackup -g kvbackup -m 750 /var/backups/kvstore
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
fi
