#!/usr/bin/env bash
# Compares grain writes per second on three native stores with those on one valkey-server that syncs every write.
# The stores take the ports 27400 to 27422, valkey-server takes 27430, and the silos take 21111 and 21112.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../eng/environment.sh"

eng/setup.sh --long
eng/publish.sh kvserver
build_release bench/Kv.Grains
folder=$(mktemp -d -p artifacts)
trap 'jobs -p | xargs kill; wait; rm -r "$folder"' EXIT

for n in 0 1 2; do
  artifacts/native/kvserver --data "$folder/$n" --listen-client "127.0.0.1:274${n}0" \
    --listen-peer "127.0.0.1:274${n}1" --listen-http "127.0.0.1:274${n}2" \
    --set cluster.founders=127.0.0.1:27401,127.0.0.1:27411,127.0.0.1:27421 2>"$folder/$n.log" &
done
artifacts/tools/valkey/bin/valkey-server --bind 127.0.0.1 --port 27430 --dir "$folder" --logfile valkey.log \
  --save "" --appendonly yes --appendfsync always &
curl -fs --noproxy '*' --retry 30 --retry-delay 1 --retry-all-errors -o /dev/null http://127.0.0.1:27402/readyz
bench/Kv.Grains/bin/Release/net10.0/Kv.Grains 127.0.0.1:27400 127.0.0.1:27430
