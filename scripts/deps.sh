#!/usr/bin/env bash
# The Debian 12 packages that craft needs, and their installation.
#
#   scripts/deps.sh build    what `make` needs
#   scripts/deps.sh unit     what test programs are linked with, build included
#   scripts/deps.sh quick    what `make test` needs (unit), and what it uses if it can be had
#   scripts/deps.sh test     what `make test-all` needs, build included
#   scripts/deps.sh check    what `make check` needs, build included
#   scripts/deps.sh jepsen   what `make jepsen` needs, build included
#   scripts/deps.sh package  what `make deb` and `make image` need, build included
#   scripts/deps.sh image    what `make test-image` needs, package included
#   scripts/deps.sh browser  the browser that the console is tested in
#   scripts/deps.sh arm64    the cross compiler and the emulator, build included
#   scripts/deps.sh systemd  what `make test-systemd` needs beside the package
#   scripts/deps.sh roots    what scripts/root.sh needs
#   scripts/deps.sh --list sysroot|server|debian13    print what scripts/root.sh puts into a root
#
# Silent when nothing is missing. Otherwise: as root it says what is missing and installs it, as
# anybody else it prints the line to run and exits 1. Nothing but these packages is touched.
set -euo pipefail

# The programs: compilers, the generators of metadata records and messages, the libraries.
libraries=(libc6-dev libprotobuf-c-dev libevent-dev libjansson-dev libpcre2-dev libssl-dev
           libkrb5-dev zlib1g-dev liblz4-dev libzstd-dev libisal-dev libsnappy-dev libxxhash-dev
           libcurl4-openssl-dev libexpat1-dev libavro-dev libprotobuf-dev libprotoc-dev)
build=(gcc g++ binutils python3 protobuf-c-compiler "${libraries[@]}")
unit=(check libsubunit-dev librdkafka-dev)
# The clients of end-to-end tests, the codecs of kafka-python, and ZooKeeper.
clients=(kcat python3-confluent-kafka python3-kafka python3-lz4 python3-snappy python3-zstandard
         openssl procps python3-kazoo python3-yaml libzookeeper-java)
# clang with its runtime: the fuzzer. A Kerberos KDC. Small disks that fill up.
# Release cf807b4, which `make night` builds, links ZooKeeper's C client.
test=("${unit[@]}" "${clients[@]}" libzookeeper-mt-dev clang libclang-rt-14-dev patch mold krb5-kdc
      krb5-admin-server krb5-user libsasl2-modules-gssapi-mit e2fsprogs xfsprogs mount curl)
# The second compiler, the formatter, the linters. Tests are compiled, too: check.
check=(git ccache clang clang-format clang-tidy check libsubunit-dev mold flake8 mypy shellcheck
       eslint)
# The clients of partition tests; their network and disks, which only root can make.
jepsen=(librdkafka-dev)
[ "$(id -u)" -ne 0 ] || jepsen+=(nftables iproute2 e2fsprogs xfsprogs util-linux
                                 python3-confluent-kafka python3-kazoo)
# The package, the empty Debian of its test, the certificates in the container image.
package=(debhelper dpkg-dev fakeroot mmdebstrap ca-certificates librdkafka-dev)
# The test of the image loads it, reads the files that start it, and makes a network.
image=(podman docker-compose python3-yaml kcat openssl procps nftables iproute2 util-linux)
browser=(chromium chromium-driver python3-selenium)
roots=(mmdebstrap debian-archive-keyring iproute2)
arm64=(gcc-aarch64-linux-gnu g++-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user)
# What programs and unit tests link, and the shell and the utilities of the container image.
sysroot=("${libraries[@]}" check libsubunit-dev librdkafka-dev bash busybox netcat-openbsd)
# The build, the unit tests, and the clients of the end-to-end tests that run there.
debian13=("${build[@]}" make ccache mold check libsubunit-dev librdkafka-dev kcat openssl procps
          python3-confluent-kafka python3-kafka python3-lz4 python3-snappy python3-zstandard
          krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit)
# A machine before craft is installed.
server=(systemd-sysv dbus openssh-server)

die() {
    echo "deps.sh: $*" >&2
    exit 1
}

case $* in
"--list sysroot") echo "${sysroot[*]}" && exit ;;
"--list server") echo "${server[*]}" && exit ;;
"--list debian13") echo "${debian13[*]}" && exit ;;
systemd) wanted=(curl procps nftables iproute2 util-linux) ;;
roots) wanted=("${roots[@]}") ;;
arm64) wanted=("${build[@]}" "${arm64[@]}") ;;
build) wanted=("${build[@]}") ;;
unit) wanted=("${build[@]}" "${unit[@]}") ;;
quick)
    "$0" quick-all && exit
    "$0" unit
    echo "deps.sh: continuing without them; the tests that need them are skipped" && exit
    ;;
quick-all)
    wanted=("${build[@]}" "${unit[@]}" "${clients[@]}" "${jepsen[@]}" ccache mold)
    command -v java > /dev/null || wanted+=(default-jre-headless)
    ;;
test) wanted=("${build[@]}" "${test[@]}") ;;
check) wanted=("${build[@]}" "${check[@]}") ;;
jepsen) wanted=("${build[@]}" "${jepsen[@]}") ;;
browser) wanted=("${browser[@]}") ;;
package) wanted=("${build[@]}" "${package[@]}") ;;
image) wanted=("${build[@]}" "${package[@]}" "${image[@]}") ;;
*)
    sed -n '2,19s/^# \{0,1\}//p' "$0" >&2
    exit 2
    ;;
esac
command -v dpkg-query > /dev/null ||
    die "this is not Debian; install what these Debian 12 packages hold: ${wanted[*]}"

installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' "${wanted[@]}" 2> /dev/null |
    sed -n 's/ installed$//p' || true)
missing=()
for package in "${wanted[@]}"; do
    [[ $'\n'$installed$'\n' == *$'\n'$package$'\n'* ]] || missing+=("$package")
done
[ ${#missing[@]} -eq 0 ] && exit 0

line="apt-get install -y --no-install-recommends ${missing[*]}"
if [ "$(id -u)" -ne 0 ]; then
    echo "deps.sh: packages are missing. Run as root:" >&2
    echo "    $line" >&2
    exit 1
fi

echo "deps.sh: installing ${missing[*]}"
export DEBIAN_FRONTEND=noninteractive DEBCONF_NOWARNINGS=yes
lists() {
    compgen -G '/var/lib/apt/lists/*_Packages*' > /dev/null
}
update() {
    apt-get update -qq || die "apt-get update failed"
}
lists || update
# Old lists name packages that the mirror no longer has: get new ones and try once more.
$line -qq > /dev/null || { update && $line -qq > /dev/null; } || die "failed: $line"
