"""A listener with Kerberos and LDAP, for the tests of the image and the tarball."""
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

import kdc
from guarded import MODULES, password_of
from lib import fresh_dir
from old_site import write
from slapd import Slapd

ALIAS = "broker.craft.test"  # of the node's host, and the name in its principal
BRIDGE = "10.0.255.254"  # of jepsen/network.py


@contextmanager
def servers(folder: str, inside: str) -> Iterator[dict[str, str]]:
    """Starts both servers, and yields the settings of a node that listens on ALIAS:9092.

    The node sees `folder` as `inside`. It gets krb5.conf, and the tools' settings `kerberos`,
    `ldap` and `wrong`."""
    def keys(name: str, principal: str) -> str:
        return (f'{kdc.MODULE} useKeyTab=true storeKey=true keyTab="{inside}/{name}.keytab" '
                f'principal="{principal}@{kdc.REALM}";')
    plain = f"{MODULES}.plain.PlainLoginModule required"
    for name, mechanism, jaas in (
            ("kerberos", "GSSAPI", keys("reports", "reports")),
            ("ldap", "PLAIN", f'{plain} username="billing" password="{password_of("billing")}";'),
            ("wrong", "PLAIN", f'{plain} username="billing" password="wrong";')):
        write(f"{folder}/{name}", "security.protocol=SASL_PLAINTEXT\n"
              f"sasl.mechanism={mechanism}\nsasl.kerberos.service.name=kafka\n"
              f"sasl.jaas.config={jaas}\n")
    with Slapd(fresh_dir("slapd"), ["billing"], host=BRIDGE) as slapd, \
            kdc.start({f"kafka/{ALIAS}": "kafka", "reports": "reports"}, BRIDGE) as server:
        try:
            for path in (f"{slapd.dir}/ca.pem", f"{kdc.HOME}/krb5.conf", f"{kdc.HOME}/kafka.keytab",
                         f"{kdc.HOME}/reports.keytab"):
                os.chmod(shutil.copy(path, folder), 0o644)
            yield {**slapd.settings(), "craft.sasl.ldap.ca.file": f"{inside}/ca.pem",
                   "node.id": "1", "process.roles": "broker,controller",
                   "controller.quorum.voters": "1@localhost:9093",
                   "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "NODES",
                   "listeners": "CLIENT://:9092,CONTROLLER://:9093,NODES://:9094",
                   "advertised.listeners": f"CLIENT://{ALIAS}:9092,NODES://localhost:9094",
                   "listener.security.protocol.map":
                       "CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,NODES:PLAINTEXT",
                   "sasl.kerberos.service.name": "kafka",
                   "listener.name.client.sasl.enabled.mechanisms": "GSSAPI,PLAIN",
                   "listener.name.client.gssapi.sasl.jaas.config": keys("kafka", f"kafka/{ALIAS}"),
                   "listener.name.client.plain.sasl.jaas.config": f"{plain};"}
        finally:
            server.terminate()


def variables_of(settings: dict[str, str]) -> dict[str, str]:
    """The same settings for `craft run`."""
    return {"KAFKA_" + name.upper().replace(".", "_"): value for name, value in settings.items()}


def listing_as(inside: str, name: str) -> str:
    """A command that succeeds if the node accepts those settings of a tool."""
    return f"craft topic list -b {ALIAS}:9092 --command-config {inside}/{name}"
