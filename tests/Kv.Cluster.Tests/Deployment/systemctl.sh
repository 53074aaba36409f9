#!/usr/bin/env bash
# Stands in for "systemctl start", "restart" and "enable --now": runs a unit's command as its user, with its variables
# and its state directory, and waits for its notification. It applies none of the sandbox.
set -euo pipefail

name=${*: -1}
[[ "$name" == *.* ]] || name=$name.service
unit=/lib/systemd/system/$name
findings=$(systemd-analyze verify --man=no "$unit" 2>&1)
[[ "$findings" != *"$name"* ]] || { echo "$findings" && exit 1; }
[[ "$name" == *.service ]] || exit 0

setting() {
  sed -n "s/^$1=-\{0,1\}//p" "$unit"
}

user=$(setting User)
mapfile -t variables < <(setting Environment && sed -E '/^(#|$)/d; s/="(.*)"$/=\1/' "$(setting EnvironmentFile)" 2>/dev/null)
read -ra command <<<"$(env "${variables[@]}" bash -fc "echo $(setting ExecStart)")"
command=(setpriv --reuid "$user" --regid "$user" --clear-groups --no-new-privs env "${variables[@]}" "${command[@]}")
[ "$(setting Type)" = notify ] || exec "${command[@]}"

if [ "$1" = restart ]; then
  kill "$(</run/main.pid)"
  tail --pid "$(</run/main.pid)" --sleep-interval 0.1 -f /dev/null
  rm /run/notify /run/notified
fi

install -d -o "$user" -m "$(setting StateDirectoryMode)" "/var/lib/$(setting StateDirectory)"
socat -u UNIX-RECV:/run/notify,perm=666 - >/run/notified &
until [ -S /run/notify ]; do sleep 0.1; done
NOTIFY_SOCKET=/run/notify "${command[@]}" &
echo $! >/run/main.pid
until grep -q READY=1 /run/notified; do
  kill -0 $!
  sleep 0.1
done
