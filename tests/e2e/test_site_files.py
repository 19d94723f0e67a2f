#!/usr/bin/python3
"""A node starts from the files that sites have for Apache Kafka, or says which line it refuses.

The files are in sites/. Every case has one node with both roles.
"""
from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from guarded import scram
from lib import BIN, DIR, ROOT, Error, Node, case, free_port_base, main, refusal, wait_for
from released import unpack
from wire import Connection

SITES = Path(ROOT, "tests/e2e/sites")
PROVIDERS = "org.apache.kafka.common.config.provider"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
SASL_CLIENT = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
ID = "4L6g3nShT-eMCtK--X86sw"
USAGE = 2
TOPIC, BROKER, GROUP = 2, 4, 32
SET, DELETE = 0, 1


class Site:
    """A directory with the properties and the JAAS file of one kind; `more` lines are appended."""

    def __init__(self, name: str, kind: str, more: str = "") -> None:
        self.dir = Path(DIR, name)
        shutil.rmtree(self.dir, ignore_errors=True)
        self.dir.mkdir(parents=True)
        base = free_port_base(1, 1)
        self.port = base + 1
        self.words = {"DIR": self.dir, "CLIENT": self.port, "CONTROLLER": base + 1001,
                      "NODES": base + 2001}
        self.address = f"127.0.0.1:{self.port}"
        self.env = {name: value for name, value in os.environ.items()
                    if not name.endswith(("_OPTS", "_OPTIONS", "EXTRA_ARGS"))}
        self.text = (SITES / f"{kind}.properties").read_text()
        self.config = self.write("server.properties", self.text + more)
        self.node = Node(f"{self.dir}/server")
        if (SITES / f"{kind}.jaas").exists():
            self.jaas = self.write("jaas.conf", (SITES / f"{kind}.jaas").read_text())
            self.env["KAFKA_OPTS"] = f"-Djava.security.auth.login.config={self.jaas}"

    def write(self, name: str, text: str) -> str:
        for word, value in self.words.items():
            text = text.replace(f"@{word}@", str(value))
        path = self.dir / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return str(path)

    def run(self, *words: str, status: int = 0, text: str = "") -> str:
        done = subprocess.run([f"{BIN}/{words[0]}", *words[1:]], env=self.env, input=text,
                              capture_output=True, text=True, timeout=120)
        assert done.returncode == status, (words, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def format(self, cluster_id: str = ID, *words: str) -> None:
        self.run("craft", "format", "--config", self.config, "--cluster-id", cluster_id, *words)

    def refusal(self, *words: str) -> str:
        return refusal(*self.node.usual_command(), *words, statuses=[USAGE], env=self.env)

    def make_stores(self, password: str) -> None:
        secure = self.dir / "secure"
        self.run("craft", "secure", "init", str(secure), "--node", "n=localhost,127.0.0.1")
        for store, words in (("keystore", ["-in", secure / "n.pem"]),
                             ("truststore", ["-nokeys", "-in", secure / "ca.pem"])):
            subprocess.run(["openssl", "pkcs12", "-export", *map(str, words), "-passout",
                            f"pass:{password}", "-out", f"{self.dir}/cluster.{store}.p12"],
                           check=True, timeout=120)

    @contextmanager
    def running(self, *words: str) -> Iterator[None]:
        self.node.options["env"] = self.env
        self.node.launch(*words)

        def listens() -> bool:
            self.node.check()
            with Connection("127.0.0.1", self.port, 120) as connection:
                return bool(connection.call("ApiVersions", 0)["ApiKeys"])
        wait_for(listens, 240, "the node serves")
        yield
        self.node.stop()

    def session(self, user: str, password: str) -> Connection | None:
        connection = Connection("127.0.0.1", self.port, 120)
        connection.call("SaslHandshake", 1, Mechanism="PLAIN")
        response = connection.call("SaslAuthenticate", 2,
                                   AuthBytes=f"\0{user}\0{password}".encode())
        if response["ErrorCode"] == 0:
            return connection
        connection.socket.close()
        return None

    def admits(self, user: str, password: str) -> bool:
        connection = self.session(user, password)
        if connection is not None:
            connection.socket.close()
        return connection is not None

    def admin(self) -> Connection:
        connection = self.session("admin", "admin-secret")
        assert connection is not None
        return connection


def alter(admin: Connection, kind: int, name: str,
          values: dict[str, str | None]) -> tuple[int, str]:
    configs = [{"Name": key, "ConfigOperation": DELETE if value is None else SET, "Value": value}
               for key, value in values.items()]
    [result] = admin.call("IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": kind, "ResourceName": name, "Configs": configs}])["Responses"]
    return result["ErrorCode"], result["ErrorMessage"] or ""


def create(admin: Connection, topic: str, values: dict[str, str]) -> int:
    [result] = admin.call("CreateTopics", 5, timeoutMs=60000, Topics=[
        {"Name": topic, "NumPartitions": 1, "ReplicationFactor": 1,
         "Configs": [{"Name": key, "Value": value} for key, value in values.items()]}])["Topics"]
    return int(result["ErrorCode"])


def described(admin: Connection, kind: int, name: str) -> str:
    return str(admin.call("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[
        {"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": None}]))


@case
def an_operators_file_with_providers() -> None:
    site = Site("operator", "operator")
    site.make_stores("store-secret")
    site.format()  # as in an init container, which has none of the secrets
    assert "server.properties:9: broker.rack: ${strimzidir:" in site.refusal()
    site.write("init/rack.id", "zone-b\n")
    users = site.write("custom/users.properties", "shop=shop-secret\n")
    assert "${strimzienv:CERTS_STORE_PASSWORD} cannot be resolved" in site.refusal()
    site.env |= {"CERTS_STORE_PASSWORD": "store-secret", "ADMIN_PASSWORD": "admin-secret"}
    client = site.write("client.properties", SASL_CLIENT + (
        f"config.providers=e\nconfig.providers.e.class={PROVIDERS}.EnvVarConfigProvider\n"
        f'sasl.jaas.config={PLAIN} username="admin" password="${{e:ADMIN_PASSWORD}}";\n'))
    with site.running(), site.admin() as admin:
        assert site.admits("shop", "shop-secret")
        assert not site.admits("shop", f"${{strimzifile:{users}:shop}}")
        assert not site.admits("admin", "${strimzienv:ADMIN_PASSWORD}")
        [broker] = wait_for(lambda: admin.call("Metadata", 12, Topics=[])["Brokers"], 120,
                            "the broker in its own metadata")
        assert broker["Rack"] == "zone-b", broker
        assert "-secret" not in described(admin, BROKER, "0")
        server = ["--bootstrap-server", site.address, "--command-config", client]
        site.run("craft", "topic", "create", "t", *server)
        site.run("kafka-console-producer", "--topic", "t", *server, text="hello\n")
        assert "t" in site.run("kafka-topics", "--list", *server).splitlines()
        assert create(admin, "small", {"max.decompressed.message.bytes": "100"}) == 0
        produce = ["kafka-console-producer", "--sync", "--topic", "small", *server]
        site.run(*produce, text="x" * 200)
        site.run(*produce, "--compression-codec", "gzip", text="x" * 50)
        assert "max.decompressed.message.bytes" in site.run(
            *produce, "--compression-codec", "gzip", text="x" * 200, status=1)
        site.env["ADMIN_PASSWORD"] = "wrong"
        assert "Authentication failed" in site.run(
            "craft", "quorum", "status", "--timeout", "3600", *server, status=1)
    assert "-secret" not in site.node.log()


@case
def a_listeners_settings_are_described_with_their_sources() -> None:
    general = "max.connections"
    own = f"listener.name.sasl_plaintext.{general}"
    site = Site("described", "container", f"{general}=300\n{own}=200\n")
    site.format()
    with site.running(), site.admin() as admin:
        def synonyms(name: str) -> list[tuple[str, str, int]]:
            [entry] = admin.call("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[
                {"ResourceType": BROKER, "ResourceName": "1", "ConfigurationKeys": [name]}]
            )["Results"][0]["Configs"]
            return [(each["Name"], each["Value"], each["Source"]) for each in entry["Synonyms"]]

        static = [(own, "200", 4), (general, "300", 4), (general, "2147483647", 5)]
        assert synonyms(own) == static
        assert synonyms("ssl.keystore.location") == [], "a null default is not listed"
        assert alter(admin, BROKER, "1", {own: "100"}) == (0, "")
        wait_for(lambda: synonyms(own) == [(own, "100", 2), *static], 60, "the dynamic value")


@case
def a_broker_exits_if_it_cannot_register_in_time() -> None:
    site = Site("unregistered", "container", """
process.roles=broker
listeners=SASL_PLAINTEXT://127.0.0.1:@CLIENT@
controller.quorum.voters=2@127.0.0.1:@CONTROLLER@
initial.broker.registration.timeout.ms=100
""")
    site.format()
    assert "could not register" in refusal(*site.node.usual_command(), statuses=[1], env=site.env)


@case
def an_ansible_roles_file_with_jaas_sections() -> None:
    site = Site("ansible", "ansible")
    site.make_stores("store-secret")
    site.env["KAFKA_OPTS"] += (" -Djdk.tls.ephemeralDHKeySize=2048"
                               " -javaagent:/opt/jolokia/jolokia.jar=port=7771")
    site.format("GwADMFzsGCPcwU2D3sfMnl")
    with site.running(), site.admin() as admin:
        assert site.admits("shop", "shop-secret")
        assert not site.admits("controller", "controller-secret"), "a user of another section"
        assert admin.call("Metadata", 12, Topics=[])["ClusterId"] == "GwADMFzsGCPcwU2D3sfMnl"
        assert create(admin, "t", {}) == 0


@case
def a_containers_file_with_one_jaas_section() -> None:
    site = Site("container", "container", "craft.format.cluster.id=MkU3OEVBNTcwNTJENDM2Qk\n")
    options = site.env.pop("KAFKA_OPTS")
    said = site.refusal()
    assert "listener.name.sasl_plaintext.plain.sasl.jaas.config is not set" in said, said
    assert "craft.jaas.file" in said, said
    assert "/nowhere cannot be read" in site.refusal("--override", "craft.jaas.file=/nowhere")
    with site.running("--override", f"craft.jaas.file={site.jaas}"), site.admin() as admin:
        assert admin.call("Metadata", 12, Topics=[])["ClusterId"] == "MkU3OEVBNTcwNTJENDM2Qk"
        assert not site.admits("shop", "admin-secret")
        server = ["--bootstrap-server", site.address, "--command-config",
                  site.write("client.properties", SASL_CLIENT)]
        assert "KafkaClient" in site.run("craft", "topic", "list", *server, status=1)
        site.env["KAFKA_OPTS"] = options
        site.run("craft", "topic", "create", "t", *server)
        assert "t" in site.run("kafka-topics", "--list", *server).splitlines()
        site.write("client.properties", SASL_CLIENT + "sasl.login.class=com.example.Login\n")
        assert "sasl.login.class is not" in site.run("craft", "topic", "list", *server, status=1)
        site.write("client.properties", "security.protocol=SSL\n")
        site.env["KAFKA_OPTS"] = "-Djavax.net.ssl.trustStore=/etc/own.jks"
        assert "ssl.truststore.location" in site.run("craft", "topic", "list", *server, status=1)
        # The file was read at start: a later change of settings does not read it again.
        os.remove(site.jaas)
        assert alter(admin, BROKER, "1", {"log.retention.ms": "5000"}) == (0, "")
        assert site.admits("shop", "shop-secret")
    assert "cannot be read" not in site.node.log()


@case
def a_cluster_id_is_kept_letter_by_letter() -> None:
    for cluster_id in ("my-test-cluster", "-" + "A" * 21, "A" * 22, "a b\\c=d:é offset=1",
                       "x" * 128):
        site = Site("ids", "container")
        site.format(cluster_id)
        site.format(cluster_id)  # reads it back, and refuses another one
        if " " in cluster_id:
            with site.running(), site.admin() as admin:
                assert admin.call("Metadata", 12, Topics=[])["ClusterId"] == cluster_id
            text = site.run("craft", "metadata", "export", "--log-dir", str(site.dir / "data"))
            exported = site.write("exported", text)
            shutil.rmtree(site.dir / "data")
            site.format(cluster_id)
            site.run("craft", "metadata", "import", exported, "--log-dir", str(site.dir / "data"))


@case
def lines_that_kafka_starts_with() -> None:
    site = Site("lenient", "container", f"""
listeners=sasl_plaintext://127.0.0.1:@CLIENT@,controller://127.0.0.1:@CONTROLLER@
inter.broker.listener.name=Sasl_Plaintext
group.coordinator.rebalance.protocols=classic,share,streams
max.connections.per.ip=0
max.connections.per.ip.overrides=localhost:200
controller.quorum.voters=
controller.quorum.bootstrap.servers=127.0.0.1:@CONTROLLER@
listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.mechanism.controller.protocol=SCRAM-SHA-256
listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.controller.scram-sha-256.sasl.jaas.config={SCRAM} username="n" password="p";
listener.name.sasl_plaintext.sasl.server.max.receive.size=200
""")
    site.format(ID, "--no-initial-controllers", "--override", f"log.dirs={site.dir}/other")
    site.format(ID, "--standalone", "--add-scram", "SCRAM-SHA-256=[name=n,password=p]")
    assert "needs craft.http.listener" in site.refusal(
        "--override", "craft.client.telemetry.subscriptions=true")
    assert "by SCRAM" in site.refusal(
        "--override", "controller.quorum.bootstrap.servers=127.0.0.1:1,127.0.0.1:2")
    with site.running(), site.admin() as admin:
        assert create(admin, "t", {}) == 0
        heartbeat = admin.call("ConsumerGroupHeartbeat", 0, GroupId="g", MemberEpoch=0)
        assert heartbeat["ErrorCode"] == Error.UNSUPPORTED_VERSION, heartbeat
        described, = admin.call("ConsumerGroupDescribe", 0, GroupIds=["g"])["Groups"]
        assert described["ErrorCode"] == Error.UNSUPPORTED_VERSION, described
        heartbeat = admin.call("StreamsGroupHeartbeat", 0, GroupId="g", MemberEpoch=0)
        assert heartbeat["ErrorCode"] != Error.UNSUPPORTED_VERSION, heartbeat
        voter = admin.call("AddRaftVoter", 0, ClusterId=ID, TimeoutMs=1, VoterId=2,
                           VoterDirectoryId=b"\1" * 16,
                           Listeners=[{"Name": "CONTROLLER", "Host": "127.0.0.1", "Port": 1}])
        assert "by SCRAM" in voter["ErrorMessage"], voter
        try:
            site.admits("shop", "x" * 200)
        except ConnectionError:
            pass
        else:
            raise AssertionError("a request over the listener's own limit was read")


def scram_between_controllers(options: str) -> str:
    return f"""
listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.mechanism.controller.protocol=SCRAM-SHA-256
craft.controller.scram.users=jaas
listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.controller.scram-sha-256.sasl.jaas.config={SCRAM} {options};
"""


def controller_admits(site: Site, user: str, password: str) -> bool:
    connection = scram(int(str(site.words["CONTROLLER"])), user, password)
    if connection is not None:
        connection.socket.close()
    return connection is not None


@case
def controllers_use_the_scram_users_of_their_files() -> None:
    first, second = sites = [Site(f"scram-{i}", "container") for i in (1, 2)]
    addresses = [f"127.0.0.1:{site.words['CONTROLLER']}" for site in sites]

    def configure(site: Site, user: str, users: str) -> None:
        site.write("server.properties", site.text + f"""
node.id={sites.index(site) + 1}
controller.quorum.voters=1@{addresses[0]},2@{addresses[1]}
controlled.shutdown.enable=false
""" + scram_between_controllers(f'username="{user}" password="{user}-secret" {users}'))

    old, new = 'user_old="old-secret"', 'user_new="new-secret"'
    for site in sites:
        configure(site, "old", old)
        site.format(ID, "--add-scram", "SCRAM-SHA-256=[name=old,password=old-secret]",
                    "--add-scram", "SCRAM-SHA-256=[name=new,password=stored]")
    for users, problem in (("", "has no user_NAME"), ('user_old=""', "empty password"),
                           ('user_old="other"', "its own username")):
        configure(first, "old", users)
        assert problem in first.refusal()
    second.node.options["env"] = second.env
    # The first start is as in the middle of a rotation. The second restarts the whole quorum.
    for user, users in ("old", f"{old} {new}"), ("new", new):
        configure(first, "new", users)
        configure(second, user, users)
        second.node.launch()
        with first.running():
            assert controller_admits(first, "new", "new-secret")
            assert controller_admits(first, "old", "old-secret") == (user == "old")
            assert not controller_admits(first, "new", "stored")
        second.node.check()
        second.node.kill()  # without a quorum, a clean stop takes seconds


@case
def nodes_may_spell_a_listener_differently() -> None:
    both = (scram_between_controllers('username="n" password="p" user_n="p"') +
            "controlled.shutdown.enable=false\ncontroller.quorum.voters=\n"
            "controller.quorum.bootstrap.servers=127.0.0.1:")
    topics = [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]
    first = Site("capitals", "container", both + "@CONTROLLER@\n")
    first.format(ID, "--standalone")
    with first.running(), first.admin() as admin:
        second = Site("small", "container", f"""{both}{first.words["CONTROLLER"]}
controller.quorum.auto.join.enable=true
node.id=2
listeners=sasl_plaintext://127.0.0.1:@CLIENT@,controller://127.0.0.1:@CONTROLLER@
advertised.listeners=sasl_plaintext://127.0.0.1:@CLIENT@
controller.listener.names=controller
inter.broker.listener.name=sasl_plaintext
""")
        second.format(ID, "--no-initial-controllers")
        with second.running():
            wait_for(lambda: len(admin.call("Metadata", 12, Topics=[])["Brokers"]) == 2, 120,
                     "both brokers on one listener")
            wait_for(lambda: len(admin.call("DescribeQuorum", 2, Topics=topics)["Topics"][0]
                                 ["Partitions"][0]["CurrentVoters"]) == 2, 120, "the second voter")


@case
def only_the_assignors_of_the_list_are_offered() -> None:
    site = Site("assignors", "container", "group.consumer.assignors=range\n")
    site.format()
    with site.running(), site.admin() as admin:
        def join(assignor: str) -> int:
            admin.call("FindCoordinator", 4, CoordinatorKeys=["g"])
            return int(admin.call("ConsumerGroupHeartbeat", 0, GroupId="g", MemberEpoch=0,
                                  RebalanceTimeoutMs=60000, SubscribedTopicNames=["t"],
                                  TopicPartitions=[], ServerAssignor=assignor)["ErrorCode"])
        wait_for(lambda: join("range") == 0, 120, "a member with the offered assignor")
        assert join("uniform") == Error.UNSUPPORTED_ASSIGNOR


@case
def a_restriction_is_refused_unless_it_is_named() -> None:
    handler = "listener.name.sasl_plaintext.plain.sasl.server.callback.handler.class"
    site = Site("restricted", "container",
                f"create.topic.policy.class.name=com.example.Policy\n{handler}=com.example.Ldap\n")
    site.env["KAFKA_OPTS"] += " -Dcom.sun.net.ssl.checkRevocation=true"
    site.format()
    said = site.refusal()
    for name in ("create.topic.policy.class.name", handler, "com.sun.net.ssl.checkRevocation"):
        assert f"{name} is not supported" in said, said
    named = f"create.topic.policy.class.name,{handler},com.sun.net.ssl.checkRevocation"
    limit, assignor = "message.timestamp.difference.max.ms", "streams.assignor.name"
    builder: dict[str, str | None] = {"principal.builder.class": "com.example.Names"}
    lenient = f"craft.ignored.settings={named},{assignor},principal.builder.class"
    with site.running("--override", lenient), site.admin() as admin:
        for group, value in ("old", "custom"), ("older", "custom"), ("usual", "sticky"):
            assert alter(admin, GROUP, group, {assignor: value}) == (0, "")
        assert alter(admin, BROKER, "1", builder) == (0, "")
    with site.running("--override", f"craft.ignored.settings={named}"), site.admin() as admin:
        assert create(admin, "new", {limit: "1000"}) == Error.INVALID_CONFIG
        assert create(admin, "new", {limit: "9223372036854775807"}) == 0
        code, message = alter(admin, TOPIC, "new", {limit: "1000"})
        assert code == Error.INVALID_CONFIG and "timestamps" in message, message
        assert alter(admin, GROUP, "old",
                     {"streams.num.standby.replicas": "1", assignor: "custom"}) == (0, "")
        assert alter(admin, BROKER, "1", {"log.retention.ms": "5000"}) == (0, "")
        assert "is not supported name=principal.builder.class" in site.node.log()
        assert site.node.log().count(f"name={assignor} groups=2 first=old ") == 1
        assert alter(admin, BROKER, "1", {"principal.builder.class": None}) == (0, "")
        assert alter(admin, BROKER, "1", builder)[0] == Error.INVALID_CONFIG


@case
def a_provider_that_an_admin_client_defined_in_a0872dd3_works_once_the_file_limits_it() -> None:
    """The stored node has an EnvVarConfigProvider `e`, and the user `old` takes its password from
    it. Later releases refuse to define one."""
    jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
    users = f'{PLAIN} username="admin" password="admin-secret" user_admin="admin-secret"'
    site = Site("stored-provider", "container",
                f"config.providers=e\nconfig.providers.e.class={PROVIDERS}.EnvVarConfigProvider\n"
                "config.providers.e.param.allowlist.pattern=HIDDEN\n")
    site.env["HIDDEN"] = "hunter2"
    unpack("a0872dd3-provider", "data", f"{site.dir}/data")
    with site.running(), site.admin() as admin:
        assert site.admits("old", "hunter2")
        assert alter(admin, BROKER, "1", {jaas: users + ' user_new="${e:HIDDEN}";'}) == (0, "")
        wait_for(lambda: site.admits("new", "hunter2"), 60, "the new user")


@case
def an_admin_clients_placeholder_is_resolved_and_never_shown() -> None:
    jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
    users = f'{PLAIN} username="admin" password="admin-secret" user_admin="admin-secret"'
    site = Site("dynamic", "container")
    site.env["HIDDEN"] = "hunter2"
    site.env["EXTRA_ARGS"] = site.env.pop("KAFKA_OPTS")
    site.format()
    change: dict[str, str | None] = {jaas: users + ' user_new="${e:HIDDEN}";'}
    provider = {"config.providers": "e",
                "config.providers.e.class": f"{PROVIDERS}.EnvVarConfigProvider"}
    with site.running(), site.admin() as admin:
        assert alter(admin, BROKER, "1", change)[0] != 0, "there is no such provider yet"
        there, missing = (alter(admin, BROKER, "1", {**provider, jaas: f"{users} a=${{e:{name}}};"})
                          for name in ("HIDDEN", "MISSING"))
        assert there == missing and "Only a node's file" in there[1], (there, missing)
    with open(site.config, "a", encoding="utf-8") as file:
        file.writelines(f"{name}={value}\n" for name, value in provider.items())
    with site.running(), site.admin() as admin:
        assert alter(admin, BROKER, "1", change)[0] != 0, "the provider has no limit"
    with open(site.config, "a", encoding="utf-8") as file:
        file.write("config.providers.e.param.allowlist.pattern=HIDDEN|MISSING\n")
    with site.running(), site.admin() as admin:
        assert alter(admin, BROKER, "1", change) == (0, "")
        wait_for(lambda: site.admits("new", "hunter2"), 60, "the new user")
        assert not site.admits("new", "${e:HIDDEN}")
        assert alter(admin, BROKER, "1", {"ssl.keystore.type": "${e:HIDDEN}"}) == (0, "")
        assert "${e:HIDDEN}" in described(admin, BROKER, "1")
        assert "hunter2" not in described(admin, BROKER, "1")
        mechanisms = "listener.name.sasl_plaintext.sasl.enabled.mechanisms"
        there, missing = (alter(admin, BROKER, "1", {mechanisms: f"PLAIN,${{e:{name}}}"})
                          for name in ("HIDDEN", "MISSING"))
        assert there == missing and there[0] != 0 and "hunter2" not in there[1], (there, missing)
        for name, value in (("advertised.listeners", "SASL_PLAINTEXT://${e:HIDDEN}:1"),
                            ("log.retention.ms", "${e:HIDDEN}")):
            code, message = alter(admin, BROKER, "1", {name: value})
            assert code != 0 and "hunter2" not in message, message
    with site.running():
        assert site.admits("new", "hunter2")


@case
def options_for_every_jvm_matter_once_a_listener_is_secured() -> None:
    address = "127.0.0.1:@CLIENT@"
    site = Site("machine", "container", f"""
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
listeners=PLAINTEXT://{address},CONTROLLER://127.0.0.1:@CONTROLLER@
advertised.listeners=PLAINTEXT://{address}
inter.broker.listener.name=PLAINTEXT
""")
    site.env["JAVA_TOOL_OPTIONS"] = "-Djavax.net.ssl.trustStore=/etc/company.jks"
    site.format()
    listeners = f"PLAINTEXT://{site.address},SSL://127.0.0.1:{site.words['NODES']}"
    said = "JAVA_TOOL_OPTIONS: javax.net.ssl.trustStore is not supported"
    assert said in site.refusal("--override", f"listeners={listeners}")
    with site.running(), Connection("127.0.0.1", site.port, 120) as admin:
        assert said in alter(admin, BROKER, "1", {"listeners": listeners})[1]


main(own_clusters=True)
