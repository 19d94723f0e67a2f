#!/usr/bin/python3
"""What craft migrate plan says of the brokers' settings, and the settings that it writes."""
from __future__ import annotations

import base64
import hashlib
import hmac
import json
import os
import re
import shutil
import socket
import stat
import subprocess
import sys
from typing import Any

from advice import advised, paste
from cli_lib import FAILED, OK, USAGE, craft
from lib import case, enter_own_network, main
from old_site import (BROKERS, CONTROLLERS, STORE_PASSWORD, TREE, Site, make_stores, properties,
                      write)

Findings = list[tuple[str, str]]  # severity; what it is about, and the text
SASL = "listeners=SASL_PLAINTEXT://127.0.0.1:9092\nsasl.enabled.mechanisms=PLAIN\n" \
    "security.inter.broker.protocol=SASL_PLAINTEXT\nsasl.mechanism.inter.broker.protocol=PLAIN\n"
TLS = "listeners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:9093\n"
PROVIDER = "config.providers=file\n" \
    "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
FOREIGN = "authorizer.class.name=io.confluent.kafka.security.authorizer.ConfluentServerAuthorizer"


def plan(site: Site, lines: str, *words: str, status: int = OK) -> Findings:
    write(site.old_settings(1), f"broker.id=1\nlog.dirs={site.data(1)}\n{lines}\n")
    out, _ = craft("migrate", "plan", "--format", "json", "--tree", site.tree, "--broker",
                   site.old_settings(1), "--state", site.state(1), *words, status=status)
    assert "hunter2" not in out, out
    return [(one["severity"], f"{one['about']}: {one['text']}")
            for one in json.loads(out)["findings"]]


def says(findings: Findings, severity: str, *texts: str) -> None:
    assert any(found == severity and all(text in line for text in texts)
               for found, line in findings), (severity, texts, findings)


@case
def what_would_lose_data_or_open_a_door_stops_it() -> None:
    site = Site("stops", None)
    for line in (FOREIGN, "principal.builder.class=com.example.Builder",
                 "create.topic.policy.class.name=com.example.Policy",
                 "listener.name.a.plain.sasl.server.callback.handler.class=com.example.Ldap",
                 "quota.producer.default=1000", "remote.log.storage.system.enable=true",
                 "confluent.tier.feature=TRUE", "authorizer.zookeeper.url=z/acls",
                 "confluent.metadata.server.listeners=http://:8090", "ldap.user.search.base=ou=a",
                 "listener.name.a.SSL.revocation.mode=hard", "super.user=User:a"):
        name = line.split("=")[0]
        found = plan(site, line, status=FAILED)
        says(found, "stop", f"--ignore {name}")
        assert not any("the ACLs are migrated" in text for _, text in found), found
        says(plan(site, line, "--ignore", name), "loss", f"{name} is ignored")
    says(plan(site, "alter.config.policy.class.name=P", status=FAILED), "stop",
         "craft.topic.rule.config.ranges")
    plan(site, "confluent.a=1\nconfluent.b=2", "--ignore", "confluent.*")
    plan(site, "zookeeper.connect=z\nauthorizer.zookeeper.url=z\n"
               "authorizer.zookeeper.session.timeout.ms=1\nconfluent.support.metrics.enable=false")


@case
def plug_ins_for_groups_and_ldap_have_replacements() -> None:
    site = Site("ldap", None, {"/kafka-acl/Topic/payroll": {"version": 1, "acls": [
        {"principal": principal, "permissionType": "Deny", "operation": "Read", "host": "*"}
        for principal in ("Group:interns", "User:Eve", "User:eve", "User:CN=Eve", "User:*")]}})
    groups, prefix = "craft.authorizer.groups.file", "listener.name.sasl_plaintext."
    for line, name in ((FOREIGN, groups), ("principal.builder.class=B", groups),
                       (f"{prefix}plain.sasl.server.callback.handler.class=L", "sasl.ldap.urls")):
        says(plan(site, line, status=FAILED), "stop", name)
    says(plan(site, ""), "note", "Group:interns", groups)
    make_stores(f"{site.dir}/stores")
    lines = (f"{SASL}{FOREIGN}\nsuper.users=User:a\n{groups}={site.dir}/groups.json\n"
             f"{prefix}plain.sasl.jaas.config=org.apache.kafka.common.security.plain."
             'PlainLoginModule required username="a" password="p" user_a="p";\n'
             f"{prefix}craft.sasl.ldap.urls=ldaps://127.0.0.1:1\n"
             "craft.sasl.ldap.user.dn={0}@site\n"
             f"craft.sasl.ldap.ca.file={site.dir}/stores/ca.pem")
    words = "--ignore", "authorizer.class.name", "--write", f"{site.dir}/new", "--controllers", "a"
    found = plan(site, lines, *words, status=FAILED)
    says(found, "stop", "User:Eve (1)", "--ignore ldap-names")
    says(found, "stop", "groups.json: No such file")
    write(f"{site.dir}/groups.json", "{}")
    assert "Group:interns" not in str(plan(site, lines, *words, "--ignore", "ldap-names"))
    broker, controller = (properties(f"{site.dir}/new/{node}.properties")
                          for node in ("broker-1", "controller-3001"))
    assert broker[groups] == controller[groups]
    assert "ldaps:" in str(broker) and "ldaps:" not in str(controller)


@case
def the_controllers_must_be_super_users() -> None:
    site = Site("super", None)
    words = "--write", f"{site.dir}/new", "--controllers", "a,b,c"
    authorizer = "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\n"
    make_stores(f"{site.dir}/stores")
    tls = (f"{TLS}security.inter.broker.protocol=SSL\nssl.keystore.password={STORE_PASSWORD}\n"
           f"ssl.keystore.location={site.dir}/stores/node.p12\n"
           f"ssl.truststore.location={site.dir}/stores/ca.pem\n")
    sasl = (f"{SASL}listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common."
            'security.plain.PlainLoginModule required username="a" password="p" user_a="p";\n')
    for lines, principal in (
            ("", "ANONYMOUS"), (sasl, "a"), (tls, "ANONYMOUS"),
            (f"{tls}ssl.client.auth=required\n", "CN=node"),
            (f"{tls}ssl.client.auth=required\nssl.principal.mapping.rules=RULE:CN=(.*)/$1/U\n",
             "NODE")):
        lines += f"{authorizer}super.users=User:admin"
        says(plan(site, lines, *words, status=FAILED), "stop", f"Add User:{principal} to super")
        plan(site, f"{lines};User:{principal}", *words)
    says(plan(site, authorizer), "note", "Add User:ANONYMOUS to super.users")
    plan(site, authorizer, *words, "--ignore", "controller-principal")
    for more, status in ((), FAILED), (("--rolling",), OK):
        plan(site, f"{authorizer}allow.everyone.if.no.acl.found=true", *words, *more, status=status)


@case
def what_would_keep_a_broker_from_starting_stops_it() -> None:
    site = Site("start", None)
    for lines, cause in (
            (SASL, "sasl.jaas.config"),
            (f"{TLS}ssl.keystore.location={site.dir}/gone.jks\nssl.keystore.password=hunter2",
             "gone.jks"),
            (f"{PROVIDER}ssl.key.password=${{file:{site.dir}/no-secrets:key}}", "no-secrets"),
            ("inter.broker.listener.name=INSIDE", "INSIDE"),
            ("authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\nsuper.users=admin",
             "super.users")):
        says(plan(site, lines, status=FAILED), "stop", "would not start", cause)
    jaas = write(site.jaas, "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule "
                            'required username="a" password="hunter2" user_a="hunter2"; };')
    says(plan(site, SASL, "--jaas", jaas), "change", f"craft.jaas.file={jaas}")


@case
def the_written_files_say_what_java_has_read() -> None:
    """Java takes each byte as a character, and a byte-order mark as a part of the first name."""
    site = Site("umlauts", None)
    text = f"num.partitions=7\nbroker.id=1\nlog.dirs={site.data(1)}\nbroker.rack=grün \\u20ac\n"
    for coding, rack, partitions in (("latin-1", "grün €", "7"), ("utf-8", "grÃ¼n €", "7"),
                                     ("utf-8-sig", "grÃ¼n €", None)):
        with open(write(site.old_settings(1), ""), "w", encoding=coding) as file:
            file.write(text)
        new = f"{site.dir}/{coding}"
        site.migrate(1, "plan", "--tree", site.tree, "--write", new, "--controllers",
                     "127.0.0.1:9193")
        written = properties(f"{new}/broker-1.properties")
        assert (written["broker.rack"], written.get("num.partitions")) == (rack, partitions), coding


@case
def fewer_network_threads_than_kafka_decompressed_on_are_left_out() -> None:
    site = Site("threads", None)
    for network, io, is_kept in (3, 8, False), (7, 0, False), (8, 16, True), (2, 2, True):
        new = f"{site.data(1)}.new-{network}"
        found = plan(site, f"num.network.threads={network}\n" + f"num.io.threads={io}" * bool(io),
                     "--write", new, "--controllers", "127.0.0.1:9193")
        with open(f"{new}/broker-1.properties", encoding="utf-8") as file:
            assert ("num.network.threads" in file.read()) == is_kept, (network, io)
        assert any("threads: line 3 is left out" in text for _, text in found) != is_kept, found


@case
def ignored_lines_and_other_defaults_are_named() -> None:
    site = Site("named", None)
    found = plan(site, "host.name=10.0.0.7\nport=9094\nadvertised.host.name=kafka-1\n"
                       "metric.reporters=com.example.Reporter\nconfluent.license=hunter2\n"
                       "delegation.token.master.key=hunter2\nmessage.max.bytes=5000")
    says(found, "change", "listeners=PLAINTEXT://10.0.0.7:9094")
    says(found, "change", "advertised.listeners=PLAINTEXT://kafka-1:9094")
    says(found, "change", "delegation.token.secret.key")
    says(found, "change", "log.message.timestamp.after.max.ms=9223372036854775807")
    says(found, "loss", "metric.reporters: line 6 is ignored")
    says(found, "loss", "confluent.license: line 7 is ignored")
    says(found, "note", "replica.lag.time.max.ms=30000")
    assert not any("message.max.bytes" in text for _, text in found), found
    lines = "zookeeper.connect=z\nreserved.broker.max.id=9"
    says(plan(site, lines), "note", "rollback: zookeeper.connect, reserved.broker.max.id")
    says(plan(site, lines, "--rolling"), "note", "rollback: reserved.broker.max.id")
    found = plan(site, "port=1\nlisteners=PLAINTEXT://a:2\n"
                       "log.message.timestamp.difference.max.ms=60000")
    says(found, "note", "ignored, since listeners is set")
    for end in ("before", "after"):
        says(found, "change", f"log.message.timestamp.{end}.max.ms=60000")


@case
def a_weak_line_is_found_in_the_file_of_any_broker() -> None:
    site = Site("weak", None)
    lines = {1: "log.flush.interval.messages=10000", 2: "unclean.leader.election.enable=true"}
    for n, line in lines.items():
        write(site.old_settings(n), f"broker.id={n}\nlog.dirs={site.data(n)}\n{line}\n")
    said, _ = craft("migrate", "plan", "--tree", site.tree, "--state", site.state(1),
                    "--broker", site.old_settings(1), "--broker", site.old_settings(2))
    assert all(f"{line}\n" in said for line in lines.values()), said


def config(**values: str) -> Any:
    return {"version": 1, "config": {name.replace("_", "."): values[name] for name in values}}


@case
def what_zookeeper_holds_is_checked() -> None:
    for path, name, value in (("/config/topics/old", "remote.storage.enable", "true"),
                              ("/config/topics/old", "confluent.tier.enable", "true"),
                              ("/config/brokers/1", "confluent.tier.enable", "true"),
                              ("/config/brokers/1", "principal.builder.class", "com.example.Own")):
        site = Site("tiered", None, {path: config(**{name: value})})
        says(plan(site, "", status=FAILED), "stop", path, name)
        plan(site, "", "--ignore", name)
        said = site.copy(CONTROLLERS[0], "--tree", site.tree, status=FAILED)
        assert ("remote storage" if value == "true" else name) in said, said
        site.copy(CONTROLLERS[0], "--tree", site.tree, "--ignore", name)
    says(plan(Site("difference", None, {
        "/config/topics/old": config(message_timestamp_difference_max_ms="9")}), ""),
        "note", "becomes message.timestamp.before.max.ms")
    says(plan(Site("small", None, {"/config/topics/old": config(segment_bytes="500000")}), ""),
         "loss", "segment.bytes", "refuses such a value", "/config/topics/old")
    says(plan(Site("roles", None, {"/config/brokers/1": config(confluent_security_x="y")}), "",
              status=FAILED), "stop", "--ignore confluent.security.x")
    found = plan(Site("confluent", None, {
        "/config/topics/old": config(confluent_value_schema_validation="true",
                                     confluent_placement_constraints="{}",
                                     message_format_version="0.10.2",
                                     remote_storage_enable="false"),
        "/config/brokers/1": config(confluent_balancer_enable="true"),
        "/brokers/topics/_confluent-metrics": {"version": 2, "partitions": {"0": [2, 3]},
                                               "observers": {"0": [3]}},
        "/consumers/ancient": {}}), "")
    for texts in (("schema validation ends",), ("placement constraints end",),
                  ("message.format.version", "no effect"), ("confluent.balancer.enable",),
                  ("observers", "_confluent-metrics"), ("unused", "_confluent-metrics"),
                  ("/consumers", "ancient")):
        says(found, "loss", *texts)


# ---- --write ----
@case
def written_files_keep_what_restricts_and_overwrite_nothing_foreign() -> None:
    site = Site("files", None)
    out = f"{site.dir}/new"
    words = "--write", out, "--controllers", "a, 7@b:1234,[::1]"
    plan(site, f"{FOREIGN}\ncreate.topic.policy.class.name=P\nbroker.rack=c:\\\\d\\u0041\n"
               "listeners=CONTROLLER://:1,PLAINTEXT://:2\ncontrol.plane.listener.name=CONTROLLER\n"
               "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
               "zookeeper.connect=z\nnum.partitions=3\nnum.partitions=12", *words, status=FAILED)
    broker = properties(f"{out}/broker-1.properties")
    controller = properties(f"{out}/controller-7.properties")
    assert broker["controller.quorum.voters"] == "3001@a:9093,7@b:1234,3002@[::1]:9093", broker
    assert broker["broker.rack"] == "c:\\\\dA" and "zookeeper.connect" not in broker, broker
    assert controller["listeners"] == "QUORUM://b:1234", controller
    for file in (broker, controller):
        assert file["create.topic.policy.class.name"] == "P" and file["num.partitions"] == "12"
        assert file["authorizer.class.name"].startswith("io.confluent"), file
    assert stat.S_IMODE(os.stat(f"{out}/broker-1.properties").st_mode) == 0o600
    says(plan(site, "listeners=PLAINTEXT://a:9093", *words, status=FAILED), "stop", "another port")
    says(plan(site, "num.io.threads=many", *words, status=FAILED), "stop", "num.io.threads")
    plan(site, f"{FOREIGN}\nsuper.users=User:ANONYMOUS", *words,
         "--ignore", "authorizer.class.name")
    assert properties(f"{out}/broker-1.properties")["authorizer.class.name"].startswith("org.")
    write(f"{out}/controller-7.properties", "mine=yes\n")
    source = "migrate", "plan", "--tree", site.tree, "--broker", site.old_settings(1)
    assert "was not written by this command" in craft(*source, *words, status=FAILED)[1]
    assert properties(f"{out}/controller-7.properties") == {"mine": "yes"}
    for controllers in ("2@a", "a,a", "a:port", "5@a,5@b", ",", "@a", "5@"):
        craft(*source, "--write", out, "--controllers", controllers, status=USAGE)
    craft(*source, "--write", out, status=USAGE)


@case
def no_line_is_left_to_be_edited() -> None:
    site = Site("complete", None, {"/config/brokers/1": config(
        listener_name_ssl_ssl_keystore_password=STORE_PASSWORD)})
    out = f"{site.dir}/new"
    words = "--write", out, "--controllers", "a,b,c"
    make_stores(f"{site.dir}/stores")
    found = plan(site, f"{TLS}ssl.keystore.location={site.dir}/stores/node.p12", *words)
    assert STORE_PASSWORD in properties(f"{out}/broker-1.properties").values()
    assert STORE_PASSWORD not in str(found)
    says(found, "note", "JMX", "--http")
    says(found, "note", "kafka-configs --zookeeper")

    lines = SASL.replace("=PLAIN\n", "=SCRAM-SHA-256\n")
    jaas = write(site.jaas, "KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule "
                            'required username="a" password="hunter2"; };')
    password = "--controller-password", write(f"{site.dir}/password", "new one\n")
    plan(site, "", *words, *password, status=FAILED)
    says(plan(site, lines, *words, *password, "--jaas", jaas, "--http", "127.0.0.1:9404"),
         "note", "clear text")
    for node, port in ("broker-1", 9404), ("controller-3003", 9405):
        file = properties(f"{out}/{node}.properties")
        assert '"user_a"="new one"' in file["listener.name.controller.plain.sasl.jaas.config"]
        assert file["craft.http.listener"] == f"127.0.0.1:{port}" and "hunter2" not in str(file)


@case
def a_port_is_taken_unless_kafka_frees_it() -> None:
    site = Site("port", None)
    words = "--write", f"{site.dir}/new", "--controllers", "a,b,b:9094", "--http", "127.0.0.1:9404"
    with socket.create_server(("127.0.0.1", 9404)):
        says(plan(site, "", *words, status=FAILED), "stop", "9404", "another --http")
        kafka = "import fcntl, sys; fcntl.lockf(lock := open(sys.argv[1], 'a'), fcntl.LOCK_EX); " \
                "print(flush=True); sys.stdin.read()"
        agent = "-javaagent:jmx.jar={}:kafka.yml".format
        for given, inherited, status in (7071, 7072, FAILED), (9404, 7072, OK), (7071, 9404, OK):
            with subprocess.Popen(
                    [sys.executable, "-c", kafka, ".lock", agent(given)],
                    env={"JAVA_TOOL_OPTIONS": agent(inherited)},
                    cwd=site.data(1), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
                assert process.stdout is not None and process.stdout.readline()
                plan(site, "", *words, status=status)
    assert [properties(f"{site.dir}/new/controller-{id}.properties")["craft.http.listener"]
            for id in (3001, 3002, 3003)] == [f"127.0.0.1:{port}" for port in (9405, 9405, 9406)]


def scram(password: str) -> str:
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 4096)
    client, server = (hmac.digest(salted, name, "sha256")
                      for name in (b"Client Key", b"Server Key"))
    salt, stored, server = map(base64.b64encode, (b"salt", hashlib.sha256(client).digest(), server))
    text = b"salt=%s,stored_key=%s,server_key=%s,iterations=4096" % (salt, stored, server)
    return text.decode()


def start_on_written_files(protocol: str, mechanism: str) -> None:
    """A secret of a config provider, SCRAM from a JAAS file, an authorizer, generated ids.
    `mechanism` is that of the controllers."""
    users = {"/config/users/admin": {"version": 1, "config": {"SCRAM-SHA-256": scram("a\\b")}}}
    site = Site(protocol, None, users)
    stores = f"{site.dir}/stores"
    make_stores(stores)
    secrets = write(f"{stores}/secrets", f"store={STORE_PASSWORD}\n")
    entry = "org.apache.kafka.common.security.scram.ScramLoginModule required"
    write(site.jaas, f'KafkaServer {{ {entry} username="admin" password="a\\\\b"; }};')
    controllers = ",".join(site.address(node) for node in CONTROLLERS)
    for node in BROKERS:
        write(site.old_settings(node),
              f"log.dirs={site.data(node)}\nzookeeper.connect={site.connect}\n{PROVIDER}"
              f"listeners=INSIDE://{site.address(node)}\ninter.broker.listener.name=INSIDE\n"
              f"listener.security.protocol.map=INSIDE:{protocol}\nnum.partitions=3\n"
              "sasl.enabled.mechanisms=SCRAM-SHA-256\n"
              "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\n"
              f"listener.name.inside.ssl.keystore.location={stores}/node.p12\n"
              f"listener.name.inside.ssl.keystore.password=${{file:{secrets}:store}}\n"
              f"ssl.truststore.location={stores}/ca.pem\nsuper.users=User:admin\n"
              "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\n")
        out = f"{site.dir}/{node}/new"
        site.migrate(node, "plan", "--tree", site.tree, "--write", out, "--controllers",
                     controllers, "--controller-dir", site.dir)
        shutil.copy(f"{out}/broker-{node}.properties", site.settings(node))
    site.put_tree({**TREE, "/brokers/ids/1": {"endpoints": [f"INSIDE://{site.address(1)}"]},
                   "/brokers/topics/new": {"version": 1, "partitions": {"0": [7]}}})
    planned = advised(site.migrate(1, "plan", "--tree", site.tree, "--write", f"{site.dir}/1/new",
                                   "--controllers", controllers, "--controller-dir", site.dir))
    options = f" --bootstrap-server {site.address(1)} --command-config {site.dir}/1/new/broker-1."
    assert len(planned) == 3 and all(options in line for line in planned), planned
    site.put_tree({**TREE, **users})
    for node in CONTROLLERS:
        first, second = (f"{site.dir}/{broker}/new/controller-{node}.properties"
                         for broker in BROKERS)
        assert properties(first) == properties(second)
        assert STORE_PASSWORD not in properties(first).values()
        assert properties(first)["sasl.mechanism.controller.protocol"] == mechanism
        shutil.copy(first, site.settings(node))
        site.copy(node, "--tree", site.tree)
    client = write(f"{site.dir}/client.properties",
                   f"security.protocol={protocol}\nsasl.mechanism=SCRAM-SHA-256\n"
                   f"ssl.truststore.location={stores}/ca.pem\n"
                   f'sasl.jaas.config={entry} username="admin" password="a\\\\\\\\b";\n')
    at = "--bootstrap-server", site.address(1), "--command-config", client, "--timeout", "100"
    with site:
        for node in (*CONTROLLERS, *BROKERS):
            site.nodes[node].start()
        craft("ready", "--brokers", "2", "--in-sync", *at, timeout=120)
        craft("topic", "create", "new", *at, timeout=120)
        described = craft("topic", "describe", "new", "--format", "json", *at, timeout=120)[0]
        assert len(json.loads(described)[0]["partitions"]) == 3, described  # num.partitions
        assert "new" in craft("topic", "list", *at[:3], site.settings(1))[0]
        craft("quorum", "status", "--bootstrap-controller", controllers, "--command-config",
              site.settings(CONTROLLERS[0]))
        of_kafka = paste(f"KAFKA_OPTS=-Djava.security.auth.login.config={site.jaas} craft topic "
                         f"list -b {at[1]} --command-config {site.old_settings(1)}")
        assert "new" in of_kafka.stdout, of_kafka
        with open(site.settings(1), encoding="utf-8") as file:
            plain = write(f"{client}.plain", f"{file.read()}security.protocol=PLAINTEXT\n")
        craft("topic", "list", *at[:3], plain, "--timeout", "1", status=FAILED)
        craft("topic", "create", "sole", "--assignment", "1", *at, timeout=120)
        said = site.migrate(1, "finalize", "--tree", site.tree, "--config", site.settings(1),
                            "--controller", site.settings(CONTROLLERS[0]))
        assert (finalized := re.search(r"craft partition reassign plan .*", said)), said
        for line in finalized[0], planned[0]:
            assert (run := paste(line)).returncode == 0, run


@case
def a_secured_cluster_starts_on_the_written_files() -> None:
    start_on_written_files("SASL_SSL", "PLAIN")


@case
def without_tls_the_controllers_keep_scram() -> None:
    start_on_written_files("SASL_PLAINTEXT", "SCRAM-SHA-256")


enter_own_network()
main(own_clusters=True)
