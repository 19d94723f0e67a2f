# shellcheck shell=bash
# The functions that the procedures of craft's manual use. Source this file in bash, as root, on the
# machine that keeps the CA's key. They read HOST, QUORUM, SECURE, VIA_CONTROLLERS and CLUSTER: see
# "The administrator's shell" in docs/operators/install.md.

configure() {   # ROLE ID SETTING...
    openssl x509 -in $SECURE/$1-$2.pem -noout -checkhost ${HOST[$2]:?} 2>&1 |
        grep -q 'does match' ||
        { rm -f $SECURE/$1-$2.pem && craft secure init $SECURE --node $1-$2=${HOST[$2]}; } || return
    printf '%s\n' process.roles=$1 node.id=$2 log.dirs=/var/lib/craft/$1-$2 "${@:3}" \
        controller.quorum.bootstrap.servers=$QUORUM default.replication.factor=3 |
        cat - $SECURE/$1-$2.properties |
        install -m 640 -g craft /dev/stdin /etc/craft/$1-$2.properties || return
    tar -C /etc/craft -c --no-recursion $1-$2.properties secure secure/ca.pem secure/$1-$2.pem |
        ssh ${HOST[$2]} tar -C /etc/craft -x
}

configure_controller() {   # ID [SETTING...]
    configure controller "$@" craft.http.listener=https://:9405 listeners=CONTROLLER://:9093 \
        advertised.listeners=CONTROLLER://${HOST[$1]}:9093
}

configure_broker() {   # ID [SETTING...]
    configure broker "$@" craft.http.listener=https://:9404 listeners=CLIENT://:9092,NODES://:9094 \
        advertised.listeners=CLIENT://${HOST[$1]}:9092,NODES://${HOST[$1]}:9094
}

start() {   # ROLE ID [OPTION OF craft format]
    ssh -n ${HOST[$2]} "runuser -u craft -- craft format --config /etc/craft/$1-$2.properties \
        --cluster-id $CLUSTER ${3-} && systemctl enable --now craft-$1@$2"
}

is_voter() {   # ID; prints yes or no, and nothing if the quorum has no leader
    craft quorum status $VIA_CONTROLLERS --timeout 60 --format tsv |
        awk -v id=$1 '$1 == id && $2 != "observer" { found = 1 }
                      END { if (NR) print found ? "yes" : "no" }'
}
