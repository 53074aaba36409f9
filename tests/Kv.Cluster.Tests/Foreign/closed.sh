#!/usr/bin/env bash
# Closes a cluster with TLS, and calls its second store. The arguments are the three addresses of each store. A comment
# after a command is what GatewayTests expects it to print.
set -euo pipefail
trap 'jobs -p | xargs kill; wait' EXIT
start() {
  kvserver --data "$1" --listen-client "$1" --listen-peer "$2" --listen-http "$3" --tls-ca certs/ca.crt \
    --tls-cert certs/127.0.0.1.crt --tls-key certs/127.0.0.1.key --set tls.clients=optional --set http.api=true \
    --set placement.leaderTransfersMax=0 --set placement.peerMovesMax=0 --log-level trace "${@:4}" 2>"$1.log" &
}

kvctl cert ca && kvctl cert store 127.0.0.1 && kvctl cert client ops
start "$1" "$2" "$3" --wait-init
export KVCTL_CA=certs/ca.crt
kvctl cluster init --founders "$2" --timeout 2m
kvctl put first key --timeout 2m
kvctl user add ops --role admin --certificate ops --timeout 2m
export KVCTL_CERT=certs/ops.crt KVCTL_KEY=certs/ops.key
kvctl role grant shop write --prefix shop/
kvctl user add cart --role shop >cart.token
kvctl access mode on
start "$4" "$5" "$6" --join "$2"

"$PYTHON" - "$4" <<'PYTHON'
import pathlib, sys, kvstore
token = pathlib.Path("cart.token").read_text
cart = kvstore.Client(sys.argv[1], timeout=120, tls=kvstore.Tls("certs/ca.crt"), token=token)
cart.put("shop/a", "by token")
ops = kvstore.Client(sys.argv[1], tls=kvstore.Tls("certs/ca.crt", "certs/ops.crt", "certs/ops.key"))
print(ops.get("shop/a")) # b'by token'
try:
    cart.get("other")
except kvstore.AccessDeniedError as error:
    print(error) # user cart lacks
PYTHON

cart=(curl -s --cacert certs/ca.crt --oauth2-bearer "$(<cart.token)")
curl -s --cacert certs/ca.crt -H 'kv-store-token: kvs_' -H 'kv-caller: x ops' "https://$6/v1/keys/shop/a" # 401
"${cart[@]}" -H "kv-store-token: $(<cart.token)" -H 'kv-caller: x ops' "https://$6/v1/keys/other" # 403
curl -s --cacert certs/ca.crt -H "kv-store-token: $(<cart.token)" -H 'kv-caller: x ops' "https://$6/v1/scan" # 401
"${cart[@]}" "https://$6/v1/keys/shop/a" # by token

ops=(grpcurl -cacert certs/ca.crt -cert certs/ops.crt -key certs/ops.key -d '{"split_keys": ["bQ=="]}')
"${ops[@]}" "$4" kv.v1.Admin/SplitRegion 2>&1 || true # placement runs on another store
"${ops[@]}" -H 'kv-forward: true' "$4" kv.v1.Admin/SplitRegion
until grep SplitRegion "$1/audit.log"; do sleep 0.1; done # "user":"ops","credential":"certificate ops"

exec 3< <("${cart[@]}" -N "https://$6/v1/watch?prefix=shop/")
read -r -u 3
kvctl user remove cart
cat <&3 # event: problem
echo "leaks: $(cat ./*.log ./*/audit.log | grep -cE 'by token|kvs?_[0-9a-f]{64}')" # leaks: 0
