#!/bin/bash
# Process 1 of the machine of guest.py. It runs its arguments in /craft, then resets the machine.
set -eu
grep -qw craft.guest /proc/cmdline
export PATH=/craft/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 PYTHONPATH=/craft/jepsen
export GOGC=400 # collecting garbage is slow under emulation

mkdir -p /craft /dev/shm
mount /dev/vdb /craft
mkdir /craft/log
mount --bind /craft/log /var/log
mount -o remount,exec /run
mount -t cgroup2 none /sys/fs/cgroup
mount --make-rshared /
modprobe -a overlay bridge veth

hostname guest
ip link set lo up
echo "127.0.0.1 localhost guest" > /etc/hosts
echo "nameserver 127.0.0.1" > /etc/resolv.conf
# Names that are not in /run/hosts do not exist. Without a server, each lookup would time out.
dnsmasq --no-resolv --no-hosts --address=/#/ --addn-hosts=/run/hosts --pid-file=/run/dnsmasq.pid

cd /craft
"$@" && touch /var/log/passed
sync
echo b > /proc/sysrq-trigger
