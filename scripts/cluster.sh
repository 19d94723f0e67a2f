#!/usr/bin/env bash
# `craft cluster` with the programs and the data of this folder: build/bin, build/cluster.
#
#   scripts/cluster.sh start|stop|restart|status|kill|term|pause|resume|logs|wipe [NODE] [OPTIONS]
#
# build/bin/craft cluster start --help explains the options.
set -euo pipefail
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

for bin in "$ROOT"/build/{bin,{asan,tsan,debug,coverage,dist,clang}/bin}; do
    [ ! -x "$bin/craft" ] || break
done
if [ ! -x "$bin/craft" ]; then
    echo "cluster.sh: nothing is built yet: run make first" >&2
    exit 1
fi
[ $# -gt 0 ] || exec -a cluster.sh "$bin/craft"
dir=(--dir "$ROOT/build/cluster")
for word in "$@"; do
    [[ $word != --dir && $word != --dir=* ]] || dir=()
done
exec -a cluster.sh "$bin/craft" "$1" "${dir[@]}" "${@:2}"
