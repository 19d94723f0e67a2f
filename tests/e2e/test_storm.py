#!/usr/bin/python3
"""Many clients connect at once, to each kind of listener with TLS. CRAFT_STORM is how many."""
import os
import socket
import ssl
from contextlib import ExitStack
from functools import partial

import issuer
import storm
from lib import Cluster, case, http_port, main, metric, wait_for

CLIENTS = int(os.environ.get("CRAFT_STORM", "40"))
DEADLINE_S = 120
HANDSHAKES_MAX = 1000  # in progress on a node


def all_get_in(port: int, context: ssl.SSLContext, dialog: storm.Dialog) -> None:
    done = storm.Storm(port, context, dialog).run(CLIENTS, DEADLINE_S)
    done.close()
    print(f"    {done.seconds:.1f} s, {done.handshakes} handshakes, {done.connections} connections")
    assert len(done.connected) == CLIENTS
    assert done.handshakes <= 1.2 * CLIENTS


@case
def clients_with_certificates_get_in(cluster: Cluster) -> None:
    context = storm.context_of(f"{cluster.secure}/admin.pem")
    all_get_in(cluster.port("controller-1"), context, storm.api_versions)


@case
def clients_with_passwords_and_tokens_get_in(cluster: Cluster) -> None:
    password = cluster.login["sasl.password"]
    token = issuer.Tokens(issuer.ISSUER, 2 * DEADLINE_S).token()
    for dialog in partial(storm.bearer, token), partial(storm.scram, "admin", password):
        all_get_in(cluster.port("broker-1"), storm.context_of(), dialog)


@case
def clients_of_https_get_in(cluster: Cluster) -> None:
    all_get_in(http_port(cluster.node("broker-1")), storm.context_of(), storm.liveness)


@case
def handshakes_beyond_the_limit_wait_and_are_counted(cluster: Cluster) -> None:
    """The clients are slow: none gets beyond its ClientHello."""
    node, client = cluster.node("controller-1"), storm.Client(storm.context_of())
    client.socket.close()
    hello = client.outgoing.read()
    with ExitStack() as undo:
        node.pause()
        for _ in range(HANDSHAKES_MAX + 20):
            undo.enter_context(socket.create_connection(("127.0.0.1", cluster.port("controller-1")))
                               ).sendall(hello)
        node.resume()
        wait_for(lambda: metric(node, "craft_tls_handshakes_waiting") > 0, DEADLINE_S, "a queue")
        wait_for(lambda: metric(node, "craft_tls_handshakes_closed_total") >= 20, DEADLINE_S,
                 "the end of the oldest handshakes")
        assert metric(node, "craft_tls_handshakes_waiting") == 0


issuer.make_keys()
main(needs_nodes=True, controllers=1, brokers=1, secure=True,
     overrides=["socket.listen.backlog.size=4096"],
     controller=["craft.http.listener=127.0.0.1:0"],
     broker=[*map("=".join, issuer.TRUSTED.items()), "craft.http.listener=https://127.0.0.1:0",
             "listener.name.client.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,"
             "OAUTHBEARER"])
