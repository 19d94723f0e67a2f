#!/usr/bin/env bash
# Takes the image's files from the Debian that runs this, as the Dockerfile does, and starts a node
# on them. `make test-debian13` runs it as root, in namespaces that end with it.
#
#   tests/image/own_debian.sh DESTDIR      of `make install PREFIX=/usr`
set -euo pipefail
root=build/image-files
rm -rf --one-file-system $root
mkdir -p $root/{dev,proc}
cp packaging/debian/copyright "$1/usr/share/doc/craft"
packaging/image/make.py --files "$1" | tar -x -C $root
ls $root/usr/lib/*/libldap*
mount --rbind /dev $root/dev
mount -t proc proc $root/proc
timeout 120 chroot --userspec 1000:1000 $root sh -ec '
    KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092 /etc/kafka/docker/run > /tmp/log &
    cub kafka-ready -b 127.0.0.1:9092 1 60 || { cat /tmp/log; exit 1; }
    nc -z 127.0.0.1 9092
    craft topic create greetings
    echo hello | craft produce greetings
    craft consume greetings --from-beginning --until-end | grep -x hello
    kill $!; wait $!'
