#!/usr/bin/env bash
# Changes the path of the Go module wherever it is named. The project has no public address, so it is a placeholder.
#
#   eng/go-module.sh github.com/OWNER/kvstore
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

[[ $# == 1 && $1 =~ ^[a-z0-9.-]+(/[A-Za-z0-9._~-]+)+$ ]] || stop "give the module's path, such as github.com/OWNER/kvstore"
old=$(sed -n 's|^option go_package = "\(.*\)/kvv1";$|\1|p' src/Kv.Protocol/proto/kv/v1/kv.proto)
git grep -lzF "$old" -- '*.proto' '*.md' '*.go' '*go.mod' | xargs -0 sed -i "s|${old//./\\.}|$1|g"

# The generated messages contain the options of their files.
