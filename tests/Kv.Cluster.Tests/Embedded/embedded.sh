#!/usr/bin/env bash
# Three instances of the sample in a lab: instance N runs at 10.0.0.(N + 1), as a user of its own, from a read-only
# directory. The test sets `variables` to those of the sample's pods.
set -euo pipefail

variables=()
parents=()
app=/run/app

prepare_instances() {
  local n
  mkdir /run/app /run/next /run/tls
  mount --bind -o ro "$1" /run/app
  mount --bind -o ro "$1" /run/next
  { echo 127.0.0.1 localhost; for n in 0 1 2; do echo "10.0.0.$((n + 1)) shop-$n.shop.default.svc"; done; } >/run/hosts
  printf '10.0.0.%s kv-%s.shop.default.svc\n' 4 0 5 1 254 2 >>/run/hosts
  mount --bind /run/hosts /etc/hosts
  kvctl cert ca
  kvctl cert store shop.default.svc '*.shop.default.svc'
  install -m 644 certs/ca.crt /run/tls
  install -m 644 certs/shop.default.svc.crt /run/tls/tls.crt
  install -m 644 certs/shop.default.svc.key /run/tls/tls.key
}

start() {
  local n=$1
  install -d -o 1654 "/run/shop-$n"
  (cd "$app" && exec nsenter "--net=/run/netns/10.0.0.$((n + 1))" setpriv --reuid 1654 --regid 1654 --clear-groups \
    env -i "HOME=/run/shop-$n" "DOTNET_ROOT=$DOTNET_ROOT" HTTP_PORTS=8080 KV_URL=of-the-application \
    DOTNET_EnableDiagnostics=0 "${variables[@]//POD/shop-$n}" ./shop) &>>"shop-$n.log" &
  parents[n]=$!
  responds "$n" live
}

get() {
  curl -fsS -m 20 "http://10.0.0.$(($1 + 1)):8080/$2"
}

responds() {
  until get "$@" &>/dev/null; do
    kill -0 "${parents[$1]}" || { tail -n 30 "shop-$1.log"; return 1; }
    sleep 0.1
  done
}

all_ready() {
  for n in 0 1 2; do responds "$n" ready; done
}

# The store has stopped when its application has.
stop() {
  local child
  child=$(pgrep -P "${parents[$1]}" -x kvserver || true)
  kill "${parents[$1]}"
  wait "${parents[$1]}"
  [ -z "$child" ] || [ ! -e "/proc/$child" ]
}

# The second argument is parent, child or both.
crash() {
  local child
  child=$(pgrep -P "${parents[$1]}" -x kvserver)
  [ "$2" = child ] || kill -KILL "${parents[$1]}"
  [ "$2" = parent ] || kill -KILL "$child" || [ "$2" = both ]
  if [ "$2" = child ]; then
    while [ -e "/proc/$child" ]; do sleep 0.05; done
  else
    wait "${parents[$1]}" || true
    [ -n "${3:-}" ] || start "$1"
  fi
}

deploy() {
  local n
  app=$1
  for n in 2 1 0; do
    stop "$n"
    start "$n"
    all_ready
  done
}

# Each deposit opens an account of its own, so that a lost one shows.
start_load() {
  local n round
  rm -f stop
  writers=()
  for n in 0 1 2; do
    for ((round = 0; ; round++)); do
      [ ! -e stop ] || break
      curl -s -m 20 -X POST -o /dev/null -w '%{http_code} %{url_effective}\n' \
        "http://10.0.0.$((n + 1)):8080/accounts/w$n-$SECONDS-$round-[1-10]/1" || true
      sleep 0.2
    done >>"writes-$n" &
    writers+=($!)
  done
}

states_are_equal() {
  get 0 state >state.json && cmp -s state.json <(get 1 state) && cmp -s state.json <(get 2 state)
}

# Prints how many deposits were acknowledged, and fails if one is lost.
check_load() {
  local n account
  touch stop
  wait "${writers[@]}"
  cat writes-* | awk -F / '/^200/ { print $5 }' | sort >acknowledged
  # Reads of every partition are linearizable, so the states have all acknowledged deposits after them.
  for account in a b c d e f; do
    for n in 0 1 2; do responds "$n" "accounts/$account"; done
  done
  eventually states_are_equal
  grep -oP 'w[\d-]+(?=":1[,}])' state.json | sort | comm -13 - acknowledged | diff /dev/null -
  wc -l <acknowledged
}

no_store_is_left() {
  ! pgrep -x kvserver >/dev/null
}
