#!/bin/bash
# `cub kafka-ready` of Confluent's image, with which init containers wait for the brokers.
usage() {
    echo "usage: cub kafka-ready -b HOST:PORT [-c PROPERTIES] BROKERS SECONDS" >&2
    echo "craft's image has no other command of cub, and no ZooKeeper (-z)" >&2
    exit 2
}

[ "$1" = kafka-ready ] || usage
shift
servers='' options=() numbers=()
while [ $# -gt 0 ]; do
    case $1 in
    --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
    -b | --bootstrap_broker_list) servers=$2 ;;
    -c | --config) options=(--command-config "$2") ;;
    -s | --security-protocol) ;; # it only selects among the addresses in ZooKeeper
    -*) usage ;;
    *) numbers+=("$1") && shift && continue ;;
    esac
    shift 2 || usage
done
[ -n "$servers" ] && [ ${#numbers[@]} = 2 ] || usage
exec craft ready -b "$servers" "${options[@]}" --brokers "${numbers[0]}" --timeout "${numbers[1]}"
