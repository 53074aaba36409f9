#!/usr/bin/env bash
# Generates the message classes of the Python package. They are committed, so that pip needs no protoc; a test fails
# when they are older than the .proto files. Code from protoc 3.21 runs on every protobuf from 4.21 on.
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/environment.sh"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
protoc -I src/Kv.Protocol/proto --python_out="$work" --pyi_out="$work" kv/v1/common.proto kv/v1/kv.proto
sed -i "s/^from kv.v1 import/from . import/; s/'kv\.v1\.\([a-z]*_pb2\)'/'kvstore._proto.\1'/" "$work"/kv/v1/*
cp "$work"/kv/v1/* clients/python/src/kvstore/_proto
