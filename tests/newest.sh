#!/usr/bin/env bash
# Runs `make cluster`, `make test` and `make install` without root, with the newest compiler,
# libraries, Python and Kafka clients that conda-forge can install together.
#
#   tests/newest.sh [COMMAND]     another shell command in their place
#
# It needs root for its namespaces, in which build/newest is /mnt and /usr/bin/python3 is the new
# one. Remove build/newest to get newer releases.
set -euo pipefail
cd "$(dirname "$0")/.."
packages=(gcc gxx binutils make python protobuf-c libevent jansson pcre2 openssl krb5 zlib lz4-c
          zstd snappy isa-l xxhash expat libcurl openldap check librdkafka python-confluent-kafka
          kafka-python kazoo pyyaml lz4 python-snappy zstandard)
tools=/mnt/tools

if [ "$(id -u)" -ne 0 ] || ! command -v micromamba > /dev/null; then
    echo "it needs root and micromamba" && exit 77
fi
if [ $$ -ne 1 ]; then # whatever it starts ends with it
    exec unshare --mount --pid --fork --kill-child --mount-proc tests/newest.sh "$@"
fi
mkdir -p build/newest/craft
mount --bind build/newest /mnt
if ! grep -sqxF "${packages[*]}" $tools/installed; then
    micromamba create -q -y -p $tools -c conda-forge --override-channels "${packages[@]}"
    cp /usr/lib/*/libsubunit.a $tools/lib # conda-forge has none
    echo "${packages[*]}" > $tools/installed
fi
micromamba list -p $tools | grep -E '^ *(gcc|python|openssl|libprotobuf|\S*kafka\S*) '

find /mnt/craft -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
scripts/tree.py | tar -c -T - | tar -x -C /mnt/craft
chown -R nobody: /mnt/craft
printf '#!/bin/sh\nexec %s "$@"\n' $tools/bin/python3 > /mnt/python3
chmod 755 /mnt/python3
mount --bind /mnt/python3 /usr/bin/python3

cd /mnt/craft
unshare --net sh -c 'ip link set lo up && exec "$@"' - \
    setpriv --reuid nobody --regid nogroup --clear-groups \
    env -i HOME=/mnt/craft/build LANG=C.UTF-8 PATH=$tools/bin:/usr/bin:/bin \
    CPPFLAGS="-isystem $tools/include" LDFLAGS="-L$tools/lib -Wl,-rpath,$tools/lib" \
    bash -ec "${1:-make cluster; make cluster-stop; make test; make install PREFIX=$PWD/build/usr}"
