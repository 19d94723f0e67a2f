#!/usr/bin/env bash
# Debian roots below build/roots. They leave this machine's packages and architectures alone.
#
#   scripts/root.sh amd64|arm64   Debian 12, only unpacked: the sysroot of a cross build, and the
#                                 shell and libraries of the container image
#   scripts/root.sh debian13      Debian 13, installed, with what `make test-debian13` needs
#
# DEBIAN_MIRROR overrides mmdebstrap's default mirrors.
set -euo pipefail
cd "$(dirname "$0")/.."

name=${1:-}
root=build/roots/$name

# An absolute link, such as libz.so, would lead the linker out of the root.
make_links_relative() {
    find "$root" -type l -lname '/*' -print0 | while IFS= read -r -d '' link; do
        ln -sfn "$(realpath -sm --relative-to="$(dirname "$link")" "$root$(readlink "$link")")" "$link"
    done
}

bootstrap() {
    local suite=$1 packages=$2
    shift 2
    echo "root.sh: making $root"
    rm -rf --one-file-system "$root"
    mkdir -p build/roots
    mmdebstrap --quiet --include="$packages" "$@" "$suite" "$root" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
}

case $name in
amd64 | arm64)
    bootstrap bookworm "$(scripts/deps.sh --list sysroot)" --variant=extract --architectures="$name"
    make_links_relative
    ;;
debian13)
    bootstrap trixie "$(scripts/deps.sh --list debian13)" --variant=apt
    ;;
*)
    sed -n '2,8s/^# \{0,1\}//p' "$0" >&2
    exit 2
    ;;
esac
