#!/usr/bin/env bash
# Installs the compiler and the libraries of `make dist` from conda-forge, which builds them for
# glibc 2.17. Remove DIR to get their newest releases.
#
#   packaging/dist/toolchain.sh DIR
set -euo pipefail
root=$(realpath -m "${1:?the directory to install into}")
# decode/protobuf.cc uses the API of libprotobuf 3.
packages=(gxx_impl_linux-64=13 sysroot_linux-64=2.17 patchelf openssl=3 libprotobuf=3.21 libevent
          jansson pcre2 krb5 zlib lz4-c zstd snappy isa-l xxhash expat libcurl openldap=2.6)

grep -sqxF "${packages[*]}" "$root/installed" && exit
if [ "$(uname -m)" != x86_64 ] || ! command -v micromamba > /dev/null; then
    echo "toolchain.sh: make dist needs an x86-64 machine with micromamba" >&2
    exit 1
fi
echo "toolchain.sh: installing ${packages[*]} from conda-forge into $root"
CONDA_OVERRIDE_GLIBC=2.17 micromamba create -q -y -p "$root" -c conda-forge --override-channels \
    "${packages[@]}"

# Debian's static libraries, which use nothing newer than glibc 2.17. conda-forge's Avro is from
# 2017, and its protobuf-c conflicts with libprotobuf 3. make.py lists the same two.
cp -r /usr/include/{avro,avro.h,protobuf-c} "$root/include"
cp /usr/lib/x86_64-linux-gnu/lib{avro,protobuf-c}.a "$root/lib"
echo "${packages[*]}" > "$root/installed"
