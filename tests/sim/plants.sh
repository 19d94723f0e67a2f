#!/bin/bash
# Injects the bugs of the pure cores, with mutants.py. $SEEDS replaces the number of seeds.
#
#     tests/sim/plants.sh [raft | partition | rolling] [WORD…]
set -eu
cd "$(dirname "$0")/../.."
cores=(raft partition rolling)
[[ " ${cores[*]} " != *" ${1-} "* ]] || { cores=("$1") && shift; }
exec tests/sim/mutants.py "${cores[@]/#/--core=}" ${SEEDS:+--seeds "$SEEDS"} "$@"
