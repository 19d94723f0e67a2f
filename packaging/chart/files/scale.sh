#!/bin/bash
# scale.sh drain|unregister COUNT THROTTLE: the steps before and after the brokers from COUNT on are
# removed. With `check` it is the step before the pods restart.
# INSTALLED_CLUSTER and INSTALLED_BROKERS are from the release's ConfigMap, if it exists.
set -euo pipefail
step=$1 count=$2
throttle=()
[ "$3" = 0 ] || throttle=(--throttle "$3")

admin() {
    craft "$@" --command-config /mnt/shared/config/admin.properties --timeout 60
}

# The ids of those brokers, highest first; with an argument, only those that are not fenced.
# The command also exits with 1 if a broker is fenced, so only the lack of rows is a failure.
leaving() {
    { admin broker list --format tsv || true; } | awk -F '\t' -v count="$count" -v up="${1-}" '
        NR > 1 && $1 >= count && !(up && $5 == "true") { print $1 }
        END { exit NR < 2 }' | sort -rn
}

# All are marked as drained first, so that none gets the replicas of another.
drain() {
    local marked id
    marked=$(admin config get defaults --format tsv |
        awk -F '\t' '$1 == "craft.drained.brokers" { print $2 }' | tr , '\n') || return
    marked=$(printf '%s\n' $marked "$@" | sort -un | tr '\n' ,)
    admin config set defaults "craft.drained.brokers=${marked%,}" || return
    for id in "$@"; do
        admin broker drain "$id" --wait "${throttle[@]}" || return
    done
}

if [ "$step" = unregister ]; then
    # A broker that still runs would register again.
    until running=$(leaving up) && [ -z "$running" ]; do
        [ "$SECONDS" -lt 900 ] || exit 1
        sleep 2
    done
    ids=$(leaving)
    [ -z "$ids" ] || { drain $ids && admin broker unregister $ids; }
elif [ -z "${INSTALLED_CLUSTER-}" ]; then
    echo "nothing to $step: this is the first installation"
elif ! ids=$(leaving); then
    # The update may be what repairs the cluster.
    [ -n "${INSTALLED_BROKERS-}" ] && [ "$INSTALLED_BROKERS" -le "$count" ] || exit 1
    echo "the cluster does not respond, but this update removes no broker"
elif [ "$step" = check ]; then
    # A StatefulSet restarts the pods with higher ordinals even if a lower one is down.
    until why=$(admin upgrade plan 2>&1 > /dev/null); do
        if [ "$SECONDS" -ge 30 ]; then
            printf '%s\n' "$why" "If this update is the repair, set checkBeforeUpgrade=false." >&2
            exit 1
        fi
        sleep 2
    done
elif [ -n "$ids" ] && ! drain $ids; then
    for id in $ids; do
        admin broker drain "$id" --undo
    done
    exit 1
fi
