"""Two sites (rolling_site.py) on which every connection is authenticated. Each machine has its own
keys, and rules map the names in them to users. The brokers are the only super users.

The site's clients are the user `shop`, and `eve` is a second one. ZooKeeper's port 2181 also admits
anonymous clients, which is how the test reads it."""
from __future__ import annotations

import contextlib
import os
import subprocess
from pathlib import Path
from typing import Any
from unittest.mock import patch

from kafka_site import JAAS, LEAN_JVM, STORES, properties
from on_zookeeper import CHROOT
from rolling_site import RollingSite

import kdc  # isort: skip (kafka_site.py finds it)
from lib import BIN, wait_for  # isort: skip
from harness.machine import NETWORK, Machine  # isort: skip
from old_site import STORE_PASSWORD, write  # isort: skip

USERS = "shop", "eve"
UNPACKED = "/var/lib/unpacked"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"


class SecuredSite(RollingSite):
    inter_broker_port: int

    def __init__(self, name: str, release: str) -> None:
        super().__init__(name, release, heap="192m")
        self.cleanup = contextlib.ExitStack()
        self.admin_file = f"{self.dir}/admin.properties"
        self.client_words = ["--command-config", f"{self.dir}/shop.properties"]
        self.login = self.login_of("shop")
        assert os.getpid() == 1, "the clients' /etc/hosts needs the mounts of enter_world()"
        hosts = write(f"{self.dir}/hosts", self.machines[0].shell("cat /etc/hosts"))
        subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)
        self.secure()

    def __exit__(self, kind: Any, *_: object) -> None:
        with self.cleanup:
            super().__exit__(kind)

    # ---- what the sites differ in, besides secure() ----
    def settings_of(self, machine: Machine) -> dict[str, Any]:
        raise NotImplementedError

    def login_of(self, user: str) -> dict[str, str]:
        """The settings of librdkafka."""
        raise NotImplementedError

    def environment_of(self, user: str) -> dict[str, str]:
        return {}

    def add_users(self) -> None:
        """Those that the cluster stores."""

    # ---- what is installed ----
    def endpoint(self, machine: Machine) -> str:
        return f"{machine.name}:9092"

    def install_kafka(self, machine: Machine, release: str, heap: str,
                      more: dict[str, Any]) -> None:
        super().install_kafka(machine, release, heap, {
            **more, "zookeeper.set.acl": "true", **self.settings_of(machine)})

    def install_secret(self, machine: Machine, source: str, path: str) -> None:
        machine.write(path, Path(source).read_bytes(), 0o640)
        machine.shell(f"chgrp craft {path}")

    def install_tarball(self, tarball: str) -> None:
        """In place of the programs in CRAFT_BIN."""
        for machine in self.machines:
            machine.shell(f"umount /var/lib/programs; mkdir {UNPACKED}")
            subprocess.run(["tar", "-xf", tarball, "--strip-components=1", "-C",
                            machine.path(UNPACKED)], check=True)
            machine.environment["PATH"] = f"{UNPACKED}/bin:{machine.environment['PATH']}"

    def start(self) -> None:
        self.start_units()
        with self.zookeeper() as client:
            wait_for(lambda: len(client.get_children(f"{CHROOT}/brokers/ids")) == 3
                     and client.exists(f"{CHROOT}/controller"), 300, "the brokers")
        self.add_users()
        for resource in ("topic", "*"), ("group", "*"), ("transactional-id", "*"):
            self.admin(self.machines[0], "acl", "add", "allow", "User:shop", "all", *resource)
        self.wait_until_served()

    # ---- clients ----
    def admin(self, machine: Machine, *words: str, typed: str = "") -> str:
        """With the keys of a broker."""
        return self.output([f"{BIN}/craft", *words, "--command-config", self.admin_file,
                            "--bootstrap-server", f"{machine.name}:{self.inter_broker_port}",
                            "--timeout", "60"], typed)

    def kcat(self, user: str, *words: str) -> subprocess.CompletedProcess[str]:
        settings = (f"-X{name}={value}" for name, value in self.login_of(user).items())
        return subprocess.run(["kcat", "-b", self.bootstrap, "-m", "60", *settings, *words],
                              env={**os.environ, **self.environment_of(user)}, input=f"{user}\n",
                              capture_output=True, text=True, timeout=360)


class KerberosSite(SecuredSite):
    """Kerberos for clients, between brokers and to ZooKeeper. Only KAFKA_OPTS names krb5.conf and
    ZooKeeper's service."""

    inter_broker_port = 9092
    KRB5 = "/etc/kafka/krb5.conf"
    KEYTAB = "/etc/kafka/kafka.keytab"
    CLIENT = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "GSSAPI",
              "sasl.kerberos.service.name": "kafka"}

    @staticmethod
    def entry(keytab: str, principal: str) -> str:
        return (f'{kdc.MODULE} useKeyTab=true storeKey=true keyTab="{keytab}" '
                f'principal="{principal}@{kdc.REALM}";')

    def settings_of(self, machine: Machine) -> dict[str, Any]:
        return {
            "listeners": "SASL_PLAINTEXT://:9092",
            "advertised.listeners": f"SASL_PLAINTEXT://{self.endpoint(machine)}",
            "security.inter.broker.protocol": "SASL_PLAINTEXT",
            "sasl.kerberos.service.name": "kafka",
            "sasl.kerberos.principal.to.local.rules":
                f"RULE:[2:$1@$0](kafka@{kdc.REALM})s/.*/broker/,"
                "RULE:[1:$1](APP-.*)s/APP-(.*)/$1/L,DEFAULT",
            "super.users": "User:broker", "zookeeper.connect": f"kafka-1:2181{CHROOT}"}

    def login_of(self, user: str) -> dict[str, str]:
        return {**self.CLIENT, "sasl.kerberos.min.time.before.relogin": "0"}  # no kinit of its own

    def environment_of(self, user: str) -> dict[str, str]:
        krb5 = kdc.ENV["KRB5_CONFIG"]
        return {"KRB5_CONFIG": krb5, "KRB5CCNAME": f"{kdc.HOME}/{user}.tickets",
                "JAVA_TOOL_OPTIONS": f"-Djava.security.krb5.conf={krb5}"}

    def secure(self) -> None:
        users = {f"APP-{user.upper()}": user for user in USERS}
        brokers = {f"kafka/{machine}": machine.name for machine in self.machines}
        server = kdc.start({**users, **brokers, "zk/kafka-1": "zk"}, f"{NETWORK}.254")
        self.cleanup.enter_context(server)
        self.cleanup.callback(server.terminate)
        for principal, user in users.items():
            kdc.command("kinit", "-k", "-t", f"{kdc.HOME}/{user}.keytab",
                        "-c", self.environment_of(user)["KRB5CCNAME"], principal)
        self.cleanup.enter_context(patch.dict(os.environ, self.environment_of("shop")))
        self.environment |= self.environment_of("shop")
        for path, keytab, principal in ((self.client_words[1], "shop", "APP-SHOP"),
                                        (self.admin_file, "kafka-1", "kafka/kafka-1")):
            entry = self.entry(f"{kdc.HOME}/{keytab}.keytab", principal)
            write(path, properties({**self.CLIENT, "sasl.jaas.config": entry}))
        for machine in self.machines:
            self.secure_broker(machine)
        self.secure_zookeeper(self.machines[0])

    def secure_broker(self, machine: Machine) -> None:
        entry = self.entry(self.KEYTAB, f"kafka/{machine}")
        self.install_secret(machine, f"{kdc.HOME}/{machine}.keytab", self.KEYTAB)
        machine.write("/etc/krb5.conf", "")
        machine.write(self.KRB5, Path(kdc.ENV["KRB5_CONFIG"]).read_bytes())
        machine.write(JAAS, f"KafkaServer {{ {entry} }};\nClient {{ {entry} }};\n")
        machine.environment["KAFKA_OPTS"] = (
            f"-Djava.security.auth.login.config={JAAS} -Djava.security.krb5.conf={self.KRB5} "
            "-Dzookeeper.sasl.client.username=zk")

    def secure_zookeeper(self, machine: Machine) -> None:
        keytab, jaas = "/etc/zookeeper/zk.keytab", "/etc/zookeeper/jaas.conf"
        machine.write(keytab, Path(kdc.HOME, "zk.keytab").read_bytes(), 0o600)
        machine.write(jaas, f"Server {{ {self.entry(keytab, f'zk/{machine}')} }};")
        self.install_zookeeper(
            machine,
            {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
             "kerberos.removeHostFromPrincipal": "true",
             "kerberos.removeRealmFromPrincipal": "true"},
            [f"-Djava.security.auth.login.config={jaas}", f"-Djava.security.krb5.conf={self.KRB5}"])


class TlsSite(SecuredSite):
    """Mutual TLS between brokers and to ZooKeeper, with JKS stores. SCRAM inside TLS for clients.
    ZooKeeper's ACLs name a certificate's subject, so all brokers show it the same one."""

    inter_broker_port = 9094
    KEY_PASSWORD = "of-the-key"
    CLIENT = {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512"}

    @staticmethod
    def store(setting: str, path: str) -> dict[str, str]:
        return {f"{setting}.location": path, f"{setting}.password": STORE_PASSWORD}

    def settings_of(self, machine: Machine) -> dict[str, Any]:
        return {
            "listeners": "CLIENT://:9092,INTERNAL://:9094",
            "advertised.listeners": f"CLIENT://{machine}:9092,INTERNAL://{machine}:9094",
            "listener.security.protocol.map": "CLIENT:SASL_SSL,INTERNAL:SSL",
            "inter.broker.listener.name": "INTERNAL",
            "listener.name.internal.ssl.client.auth": "required",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.client.scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE};",
            **self.store("ssl.keystore", f"{STORES}/{machine}.jks"),
            **self.store("ssl.truststore", f"{STORES}/trust.jks"),
            "ssl.key.password": self.KEY_PASSWORD,
            "ssl.principal.mapping.rules": "RULE:^CN=(.*?),O=Site$/$1/,DEFAULT",
            "super.users": ";".join(f"User:{other}" for other in self.machines),
            "zookeeper.connect": f"kafka-1:2281{CHROOT}", "zookeeper.ssl.client.enable": "true",
            "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
            **self.store("zookeeper.ssl.keystore", f"{STORES}/zookeeper.jks"),
            **self.store("zookeeper.ssl.truststore", f"{STORES}/trust.jks")}

    def login_of(self, user: str) -> dict[str, str]:
        return {**self.CLIENT, "sasl.username": user, "sasl.password": f"of-{user}",
                "ssl.ca.location": f"{self.dir}/ca.pem"}

    def add_users(self) -> None:
        for user in USERS:
            self.admin(self.machines[0], "user", "add", user, "--mechanism", "SCRAM-SHA-512",
                       typed=f"of-{user}\n")

    def create_stores(self) -> None:
        """ZooKeeper's client cannot read a key whose password is not that of its store."""
        new = "openssl req -x509 -newkey rsa:2048 -nodes -days 2"
        keytool = "keytool -noprompt " + " ".join(f"-J{option}" for option in LEAN_JVM)
        subprocess.run(["bash", "-euc", f"""
            {new} -subj /CN=ca -keyout ca.key -out ca.pem
            {keytool} -importcert -file ca.pem -keystore trust.jks -storetype JKS \\
                -storepass {STORE_PASSWORD}
            issue() {{
                {new} -subj /O=Site/CN=$1 -keyout $1.key -out $1.pem -CA ca.pem -CAkey ca.key \\
                    -addext subjectAltName=$2 -addext basicConstraints=CA:FALSE
                openssl pkcs12 -export -inkey $1.key -in $1.pem -certfile ca.pem -name $1 \\
                    -out $1.p12 -passout pass:{STORE_PASSWORD}
                {keytool} -importkeystore -srckeystore $1.p12 -srcstorepass {STORE_PASSWORD} \\
                    -srcalias $1 -destkeystore $1.jks -deststoretype JKS \\
                    -deststorepass {STORE_PASSWORD} -destkeypass $3
            }}
            for name in kafka-1 kafka-2 kafka-3; do issue $name DNS:$name {self.KEY_PASSWORD}; done
            issue zookeeper DNS:kafka-1,DNS:kafka-2,DNS:kafka-3 {STORE_PASSWORD}"""],
                       cwd=self.dir, check=True, capture_output=True)

    def secure(self) -> None:
        self.create_stores()
        for machine in self.machines:
            for name in machine.name, "zookeeper", "trust":
                self.install_secret(machine, f"{self.dir}/{name}.jks", f"{STORES}/{name}.jks")
        trust = self.store("ssl.truststore", f"{self.dir}/trust.jks")
        write(self.client_words[1], properties({
            **self.CLIENT, **trust,
            "sasl.jaas.config": f'{SCRAM_MODULE} username="shop" password="of-shop";'}))
        write(self.admin_file, properties({
            "security.protocol": "SSL", **trust, "ssl.key.password": self.KEY_PASSWORD,
            **self.store("ssl.keystore", f"{self.dir}/kafka-1.jks")}))
        self.install_zookeeper(self.machines[0], {
            "secureClientPort": 2281,
            "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
            "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
            **self.store("ssl.keyStore", f"{STORES}/zookeeper.jks"),
            **self.store("ssl.trustStore", f"{STORES}/trust.jks")})
