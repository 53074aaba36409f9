#!/usr/bin/env bash
# Data, backups and their users stay, even after a purge.
set -euo pipefail

if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
  systemctl disable --now kvserver.service kvbackup.timer kvarchive.service kvstandby-send.service \
    kvstandby-apply.service
fi
