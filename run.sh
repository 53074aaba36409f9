#!/usr/bin/env bash
# One command: sets up, builds what the tour needs, and runs the tour on a cluster of three store processes.
#
#   ./run.sh         exit code 0 only if every check of the tour held
#   ./run.sh --keep  leaves the cluster up and prints how to talk to it
set -euo pipefail
# shellcheck source=eng/environment.sh
source "$(dirname "${BASH_SOURCE[0]}")/eng/environment.sh"

eng/setup.sh --run-only

say "building"
build_release eng/run.slnf
say "built after $SECONDS s"

# These stores are not the native ones, and live for a minute. They would spend a third of their CPU time on profiles of
# their own code, on optimizing what runs fewer than 4,096 (0x1000) times, and on mapping that code twice.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=1000 DOTNET_EnableWriteXorExecute=0
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
export KVSERVER_PATH="$PWD/src/Kv.Server/bin/Release/net10.0/kvserver"
exec samples/Kv.Tour/bin/Release/net10.0/Kv.Tour "$@"
