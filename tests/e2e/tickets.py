"""Logins by tickets of Kerberos, as a case of test_security.py: a centre of our own gives them out,
on a free port and with files of its own."""
import os
import subprocess

import kdc
from kdc import ENV, HOME, KEYS, MODULE, REALM
from lib import BIN, Cluster, Error, case, new_topic, produce_all, wait_for
from logins import MECHANISMS, port_of, run, servers
from wire import Connection

SERVICE = f"kafka/127.0.0.1@{REALM}"
ALICE = f"alice/admin@{REALM}"
KINIT = f"kinit -k -t {HOME}/alice.keytab {ALICE}"


def kcat(cluster: Cluster, kinit: str = KINIT) -> subprocess.CompletedProcess[str]:
    options = {"bootstrap.servers": servers(cluster), "security.protocol": "sasl_plaintext",
               "sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
               "sasl.kerberos.principal": ALICE, "sasl.kerberos.kinit.cmd": kinit}
    return subprocess.run(["kcat", "-L", "-m", "5", *(f"-X{k}={v}" for k, v in options.items())],
                          env=ENV, capture_output=True, text=True, timeout=30)


def tools_have_tickets(cluster: Cluster, topic: str) -> None:
    """By keys in a file, and by what kinit has got; who has neither is told so."""
    for options, good in ((KEYS % ("alice", ALICE), True), ("useTicketCache=true", True),
                          (KEYS % ("node", ALICE), False)):
        login = os.path.join(HOME, "tool.properties")
        with open(login, "w") as file:
            file.write("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n"
                       f"sasl.jaas.config={MODULE} {options};\n")
        done = subprocess.run([f"{BIN}/craft", "topic", "list", "--bootstrap-server",
                               servers(cluster), "--command-config", login, "--timeout", "5"],
                              env=ENV, capture_output=True, text=True, timeout=60)
        assert (topic in done.stdout) == good, done.stderr
        assert good or "no Kerberos ticket" in done.stderr, done.stderr


def nodes_have_tickets() -> None:
    """Controllers log in at each other, brokers at them, and then at each other."""
    os.environ["KRB5_CONFIG"] = ENV["KRB5_CONFIG"]
    cluster = Cluster("tickets", controllers=2, brokers=2, overrides=[
        "listener.security.protocol.map="
        "CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,NODES:SASL_PLAINTEXT",
        *(f"listener.name.{name}.gssapi.sasl.jaas.config={MODULE} {KEYS % ('node', SERVICE)};"
          for name in ("controller", "nodes")),
        "sasl.kerberos.service.name=kafka"])
    cluster.start()
    for node in cluster.brokers:
        listeners = ",".join(f"{name}://127.0.0.1:{cluster.port(node) + more}"
                             for name, more in (("PLAINTEXT", 0), ("NODES", 2000)))
        cluster.stop(node)
        cluster.options += [
            word for line in (f"listeners={listeners}", f"advertised.listeners={listeners}",
                              "inter.broker.listener.name=NODES",
                              "listener.name.nodes.sasl.enabled.mechanisms=GSSAPI",
                              "sasl.mechanism.inter.broker.protocol=GSSAPI")
            for word in ("--override", line)]
        cluster.start(node)
    topic = new_topic(cluster, "copied", partitions=2, replicas=2, min_insync_replicas=2)
    copied = produce_all(cluster, topic, [{"value": b"x"} for _ in range(100)], acks="all")
    assert len(copied) == 100
    cluster.wait_until_whole()
    cluster.end()
    del os.environ["KRB5_CONFIG"]


@case
def who_has_a_ticket_gets_in(cluster: Cluster) -> None:
    topic = new_topic(cluster, "ticket", replicas=1)
    run(cluster, "craft", "acl", "add", "allow", "User:alice", "describe", "topic", topic)
    centre = kdc.start({SERVICE: "node", ALICE: "alice"})
    try:
        for number in range(1, len(cluster.brokers) + 1):
            run(cluster, "craft", "config", "set", "broker", str(number),
                "listener.name.login.gssapi.sasl.jaas.config="
                f"{MODULE} {KEYS % ('node', SERVICE)};",
                "listener.name.login.sasl.kerberos.principal.to.local.rules="
                f"RULE:[2:$1@$0](.*@{REALM})s/@.*//,DEFAULT",
                f"listener.name.login.sasl.enabled.mechanisms={','.join(MECHANISMS)},GSSAPI")
        wait_for(lambda: topic in kcat(cluster).stdout, 30, "alice sees her topic")
        tools_have_tickets(cluster, topic)
        nodes_have_tickets()
    finally:
        centre.terminate()
        centre.wait()
    # A ticket is good without its centre.
    alone = kcat(cluster, kinit="true")
    assert "2 brokers" in alone.stdout, alone.stderr
    with Connection("127.0.0.1", port_of(cluster, cluster.brokers[0])) as other:
        assert other.call("SaslHandshake", 1, Mechanism="GSSAPI")["ErrorCode"] == 0
        answer = other.call("SaslAuthenticate", 1, AuthBytes=b"no ticket")
        assert answer["ErrorCode"] == Error.SASL_AUTHENTICATION_FAILED
    assert "the ticket is not good" in cluster.log_text(cluster.brokers[0])
