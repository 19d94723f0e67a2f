#!/bin/bash
# scale.sh drain|unregister COUNT: the steps before and after the brokers from COUNT on are removed.
set -euo pipefail
step=$1 count=$2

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

# A broker that still runs would register again.
if [ "$step" = unregister ]; then
    until running=$(leaving up) && [ -z "$running" ]; do
        [ "$SECONDS" -lt 900 ] || exit 1
        sleep 2
    done
fi
ids=$(leaving)
for id in $ids; do
    admin broker drain "$id" --wait
    [ "$step" = drain ] || admin broker unregister "$id"
done
