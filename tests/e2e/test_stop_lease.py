#!/usr/bin/python3
"""/health/may-stop gives every caller a verdict, but only an entitled one the lease."""
import os
import subprocess
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from lib import Cluster, Node, Skip, case, enter_own_network, http_port, main, wait_for

HOOK = "/health/may-stop?wait=60&outage=accept"  # of the released chart
KUBELET = "192.0.2.1"  # a second address of this test's own loopback device
TIMEOUT_S = 90


def get(node: Node, path: str, source: str, host: str = "127.0.0.1") -> tuple[int, str]:
    with closing(HTTPConnection(host, http_port(node), TIMEOUT_S, (source, 0))) as to:
        to.request("GET", path)
        response = to.getresponse()
        return response.status, response.read().decode()


def start(name: str, *settings: str, secure: bool = False) -> Cluster:
    if "CRAFT_OWN_NETWORK" not in os.environ:
        raise Skip("no right to create a network namespace")
    subprocess.run(["ip", "address", "replace", KUBELET, "dev", "lo"], check=True)
    cluster = Cluster(name, controllers=1, brokers=1, secure=secure,
                      overrides=["craft.http.listener=127.0.0.1:0", *settings])
    cluster.start()
    return cluster


def check_hooks(cluster: Cluster, source: str, is_entitled: bool) -> None:
    def grants() -> int:
        logs = Path(cluster.dir, "controller-1/__cluster_metadata-0").glob("*.log")
        return sum(log.read_bytes().count(b"stop-leases") for log in logs)

    for name in cluster.nodes:
        before = grants()
        status, text = get(cluster.node(name), HOOK, source)
        assert status == 200 and ("nothing is reserved" in text) != is_entitled, (name, text)
        assert (grants() > before) == is_entitled, name


@case
def an_open_cluster_grants_it_to_anybody() -> None:
    check_hooks(start("open"), KUBELET, is_entitled=True)


@case
def an_authorizer_alone_closes_it() -> None:
    cluster = start("guarded", "super.users=User:ANONYMOUS",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    check_hooks(cluster, KUBELET, is_entitled=False)


@case
def with_tls_only_the_nodes_own_machine_gets_it() -> None:
    cluster = start("secured", "authorizer.class.name=", secure=True)
    check_hooks(cluster, KUBELET, is_entitled=False)
    check_hooks(cluster, "127.0.0.1", is_entitled=True)

    controller = cluster.node("controller-1")
    status, text = get(controller, "/health/may-stop?wait=60", KUBELET)
    assert status == 503 and "majority" in text, text
    Path(f"{cluster.secure}/node.pem").write_text("not a key\n")
    wait_for(lambda: "certificate files" in get(controller, "/health/may-stop", KUBELET)[1],
             TIMEOUT_S, "the controller's own refusal")


@case
def a_sidecar_is_not_local_but_every_loopback_address_is() -> None:
    cluster = start("sidecar", "authorizer.class.name=", "craft.http.listener=:0", secure=True)
    subprocess.run(["ip", "address", "replace", "127.0.0.2/32", "dev", "lo"], check=True)
    for source, host, is_local in [
            ("127.0.0.6", KUBELET, False), ("127.0.0.6", "127.0.0.1", False), ("", KUBELET, False),
            ("", "127.0.1.1", True),  # the machine's name on Debian
            ("", "127.0.0.2", True), ("", "localhost", True)]:
        status, text = get(cluster.node("controller-1"), HOOK, source, host)
        assert status == 200 and ("nothing is reserved" in text) != is_local, (source, host, text)


enter_own_network()
main(own_clusters=True)
