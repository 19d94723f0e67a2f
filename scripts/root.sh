#!/usr/bin/env bash
# Debian roots below build/roots. They leave this machine's packages and architectures alone.
#
#   scripts/root.sh amd64|arm64         this machine's release, only unpacked: the sysroot of a
#                                       cross build, and the files of the container image
#   scripts/root.sh server              this machine's release with systemd: `make test-systemd`
#   scripts/root.sh guest               that release with a kernel and Docker: `make test-engine`
#   scripts/root.sh linux               that release with Linux 6.12: `make test-writeback`
#   scripts/root.sh samba               Samba, only unpacked: `make test-active-directory`
#   scripts/root.sh debian13            Debian 13, installed, for `make test-debian13`
#   scripts/root.sh debian13 COMMAND…   runs in it, in this tree, with build/debian13 as build
#
# A root is made again if its packages have changed, or after a day, for Debian's security updates.
# DEBIAN_MIRROR overrides mmdebstrap's default mirrors.
set -euo pipefail
cd "$(dirname "$0")/.."

name=${1:-}
root=build/roots/$name
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)

# An absolute link, such as libz.so, would lead the linker out of the root.
make_links_relative() {
    find "$root" -type l -lname '/*' -print0 | while IFS= read -r -d '' link; do
        target=$(realpath -sm --relative-to="$(dirname "$link")" "$root$(readlink "$link")")
        ln -sfn "$target" "$link"
    done
}

# An unpacked root has no dpkg database. In its place DEBIAN has a list of files for each package,
# and the symbols of all libraries, where dpkg-shlibdeps looks for them.
index_packages() {
    local deb package part
    for deb in "$root"/DEBIAN/*.deb; do
        package=$(dpkg-deb --field "$deb" Package)
        dpkg-deb --fsys-tarfile "$deb" | tar -t > "$root/DEBIAN/$package.list"
        dpkg-deb --control "$deb" "$root/DEBIAN/control.d"
        for part in symbols shlibs; do
            [ ! -f "$root/DEBIAN/control.d/$part" ] ||
                cat "$root/DEBIAN/control.d/$part" >> "$root/DEBIAN/$part"
        done
        rm -r "$deb" "$root/DEBIAN/control.d"
    done
}

is_current() {
    [ -f "$root.done" ] && [ "$(cat "$root.done")" = "$packages" ] &&
        [ -n "$(find "$root.done" -mtime -1)" ]
}

bootstrap() {
    local suite=$1
    shift
    echo "root.sh: making $root"
    scripts/deps.sh roots
    rm -rf --one-file-system "$root" "$root.done"
    mkdir -p build/roots
    mmdebstrap --quiet --include="$packages" "$@" "$suite" "$root" \
        ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
}

# The mounts and all processes end with the command.
enter() {
    mkdir -p build/debian13 "$root/craft" "$root/root/.cache/ccache" ~/.cache/ccache
    exec unshare --mount --pid --net --fork --kill-child sh -ec '
        root=$1; shift
        ip link set lo up
        mount --rbind /dev "$root/dev"
        mount -t proc proc "$root/proc"
        mount --bind ~/.cache/ccache "$root/root/.cache/ccache"
        mount --bind . "$root/craft"
        mount --bind build/debian13 "$root/craft/build"
        chroot "$root" env -i -C /craft HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin "$@"
        ' sh "$root" "$@"
}

case $name in
amd64 | arm64)
    packages=$(scripts/deps.sh --list sysroot)
    is_current && exit
    bootstrap "$release" --variant=extract --architectures="$name" \
        --extract-hook='mkdir "$1/DEBIAN" && cp "$1"/var/cache/apt/archives/*.deb "$1/DEBIAN"'
    index_packages
    make_links_relative
    ;;
server | guest | linux)
    packages=$(scripts/deps.sh --list "$name")
    is_current && exit
    bootstrap "$release" --variant=apt
    ;;
samba)
    packages=$(scripts/deps.sh --list samba)
    is_current && exit
    bootstrap "$release" --variant=extract
    ;;
debian13)
    [ $# -eq 1 ] || enter "${@:2}"
    packages=$(scripts/deps.sh --list debian13)
    is_current && exit
    bootstrap trixie --variant=apt
    printf '127.0.0.1 localhost %s\n' "$(hostname)" > "$root/etc/hosts"
    ;;
*)
    sed -n '2,14s/^# \{0,1\}//p' "$0" >&2
    exit 2
    ;;
esac
echo "$packages" > "$root.done"
