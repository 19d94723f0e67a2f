#!/usr/bin/python3
"""Listeners, keys, logins and log levels that admin clients change on running nodes: a change is
either refused or made, wherever it is sent, and it holds after a restart."""
import os
import socket
import urllib.error
import urllib.request
from typing import Any

from lib import Error, case, enter_own_network, free_port, main, settings_of, wait_for
from raw import APPEND, BROKER, BROKER_LOGGER, DELETE, SET, TOPIC
from own_nodes import Node, Site, listeners, must, site, tool

SOURCE_BROKER, SOURCE_CLUSTER, SOURCE_LOGGER = 2, 3, 6
MAP = "listener.security.protocol.map"
OVERRIDES = "max.connections.per.ip.overrides"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
DIRS = "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
ALLOWED_PATHS = "config.providers.dir.param.allowed.paths"
Changes = dict[str, str | None]


def protocols(**more: str) -> str:
    named = {"CONTROLLER": "PLAINTEXT", "NODES": "PLAINTEXT", "CLIENT": "PLAINTEXT", **more}
    return ",".join(f"{name}:{protocol}" for name, protocol in named.items())


def add_node(at: Site, node_id: int, roles: str, quorum: int, ports: dict[str, int],
             more: dict[str, str] | None = None) -> Node:
    node = at.add(node_id, {
        "process.roles": roles, "listeners": listeners(**ports), MAP: protocols(),
        **settings_of(roles, {"controller.quorum.election.timeout.ms": "100"}),  # one voter
        "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "NODES",
        "controller.quorum.bootstrap.servers": f"127.0.0.1:{quorum}", **at.stores, **(more or {})})
    how = "--standalone" if ports.get("CONTROLLER") == quorum else "--no-initial-controllers"
    node.format(*([how] if "controller" in roles else []))
    node.start()
    return node


def combined(at: Site, more: dict[str, str] | None = None) -> tuple[Node, dict[str, int]]:
    ports = {name: free_port() for name in ("NODES", "CLIENT", "CONTROLLER")}
    node = add_node(at, 1, "broker,controller", ports["CONTROLLER"], ports, more)
    node.wait_for_line("unfenced")
    return node, ports


def without(ports: dict[str, int], name: str) -> dict[str, int]:
    return {other: port for other, port in ports.items() if other != name}


def alter(admin: Any, node: object, changes: Changes, validate_only: bool = False) -> Any:
    operations = [(key, DELETE if value is None else SET, value) for key, value in changes.items()]
    return admin.alter_configs(BROKER, str(node), operations, validate_only)


def change(admin: Any, node: object, changes: Changes) -> None:
    assert (result := alter(admin, node, changes)) == (0, None), (changes, result)


def replace(admin: Any, node: object, values: Changes) -> Any:
    """By the older AlterConfigs."""
    result = admin.ask("AlterConfigs", validate_only=False, resources=[
        {"resource_type": BROKER, "resource_name": str(node),
         "configs": [{"name": key, "value": value} for key, value in values.items()]}])
    return result["responses"][0]["error_code"], result["responses"][0]["error_message"]


def stored(admin: Any, node: int) -> dict[str, str]:
    entries = admin.describe_configs(BROKER, str(node))[0]
    return {key: e["value"] for key, e in entries.items() if e["config_source"] == SOURCE_BROKER}


def restart(node: Node, until: str = "unfenced") -> None:
    node.stop()
    node.start()
    node.wait_for_line(until)


@case
def a_listener_that_is_added_again_has_its_new_settings() -> None:
    with site("again") as at:
        node, ports = combined(at)
        client = ports["CLIENT"]
        stranger = at.issue("stranger", "other")

        def add_again(changes: Changes) -> None:
            with at.connect(ports["NODES"]) as admin:
                closing: Changes = {"listeners": listeners(**without(ports, "CLIENT"))}
                opening: Changes = {"listeners": listeners(**ports)}
                for step, line in ((closing, "listener closed listener=CLIENT"),
                                   (opening | changes, "listening listener=CLIENT")):
                    before = node.log().count(line)
                    change(admin, 1, step)
                    wait_for(lambda: node.log().count(line) > before, 30, line)

        def is_locked(key: str) -> bool:
            return (not at.serves(client) and not at.serves(client, True)
                    and at.serves(client, True, key))
        add_again({MAP: protocols(CLIENT="SSL"), "ssl.client.auth": "required"})
        assert is_locked(at.key)
        # The file still says PLAINTEXT. A client that comes early gets nothing either.
        node.stop()
        node.start()
        wait_for(lambda: at.serves(client) or "unfenced" in node.log(), 90, "it has started")
        assert is_locked(at.key)
        # Another authority: neither the closed listener's certificate nor the file's counts.
        add_again({"listener.name.client.ssl.keystore.location": stranger,
                   "listener.name.client.ssl.truststore.location": f"{at.dir}/other/ca.pem"})
        for _ in range(2):
            assert is_locked(stranger) and not at.serves(client, True, at.key)
            restart(node)
        # With a keystore missing it serves nobody, rather than by its file.
        os.rename(stranger, stranger + ".away")
        restart(node, "stored settings cannot be applied")
        assert "unfenced" not in node.log()
        with at.connect(ports["CONTROLLER"]) as admin:
            change(admin, 1, {"listener.name.client.ssl.keystore.location": None})
        node.wait_for_line("unfenced")
        assert is_locked(stranger + ".away")
        # And back, under another name on the same port in one step.
        with at.connect(ports["NODES"]) as admin:
            change(admin, 1, {"listeners": listeners(**without(ports, "CLIENT"), OPEN=client),
                              MAP: protocols(OPEN="PLAINTEXT")})
        wait_for(lambda: at.serves(client), 30, "it is open")
        restart(node)
        assert at.serves(client) and "listening listener=OPEN" in node.log()


@case
def what_a_broker_cannot_do_is_refused_wherever_it_is_sent() -> None:
    with site("refused") as at, socket.create_server(("127.0.0.1", 0)) as taken:
        quorum = free_port()
        ports = {name: free_port() for name in ("NODES", "CLIENT", "TLS", "LOGIN")}
        other_ports = {"NODES": free_port(), "CONTROLLER": quorum}
        known = {"TLS": "SSL", "LOGIN": "SASL_PLAINTEXT"}
        jaas = "listener.name.login.plain.sasl.jaas.config"
        add_node(at, 1, "broker,controller", quorum, other_ports)
        node = add_node(at, 2, "broker", quorum, ports, {
            MAP: protocols(**known), "sasl.enabled.mechanisms": "PLAIN",
            jaas: f'{PLAIN} user_alice="x";', "config.providers": "dir",
            "config.providers.dir.class": DIRS, ALLOWED_PATHS: at.dir})
        for each in at.nodes:
            each.wait_for_line("unfenced")
        more = listeners(**ports, NEW=free_port())
        bad: list[tuple[Changes, str]] = [
            ({MAP: protocols(**known, CLIENT="SSL")}, "protocol cannot be updated"),
            ({MAP: protocols(**known, NODES="SSL")}, "protocol cannot be updated"),
            ({MAP: protocols(**known, CONTROLLER="SSL")}, "the controllers' listener"),
            ({MAP: protocols(**known, CLIENT="TLS")}, "cannot be TLS"),
            ({"listeners": listeners(**without(ports, "NODES"))}, "inter.broker.listener.name"),
            ({"advertised.listeners": listeners(NONE=1)}, "NONE is not one of"),
            ({"listeners": more}, "name the protocol of NEW"),
            ({"listeners": listeners(**ports, PLAINTEXT=taken.getsockname()[1])}, "in use"),
            ({"listeners": more, MAP: protocols(**known, NEW="SSL"),
              "listener.name.new.ssl.keystore.location": at.ca}, "no private key"),
            ({"listeners": more, MAP: protocols(**known, NEW="SASL_SSL")}, "sasl.jaas.config"),
            ({"listener.name.tls.ssl.keystore.location": at.dir + "/none"}, "No such file"),
            ({"ssl.truststore.location": at.dir + "/none"}, "No such file"),
            ({"ssl.keystore.location": at.dir + "/secure/admin.pem"}, "another subject"),
            ({"ssl.cipher.suites": "NONE_OF_IT"}, "ssl.cipher.suites"),
            ({jaas: f'{PLAIN} user_alice="hunter2'}, "sasl.jaas.config"),
            ({"sasl.enabled.mechanisms": "PLAIN,NTLM"}, "NTLM"),
            ({"listener.name.login.sasl.enabled.mechanisms": "OAUTHBEARER"}, "jwks")]
        renewed = at.issue("renewed")
        with at.connect(ports["NODES"]) as own:
            for port in ports["NODES"], other_ports["NODES"], quorum:
                with at.connect(port) as admin:
                    wait_for(lambda: alter(admin, 2, bad[0][0], True)[0] == Error.INVALID_REQUEST,
                             30, "the node knows that the broker runs")
                    for changes, reason in bad:
                        for error, why in (alter(admin, 2, changes), alter(admin, 2, changes, True),
                                           replace(admin, 2, changes)):
                            assert error == Error.INVALID_REQUEST and reason in why, \
                                (changes, error, why)
                            assert "hunter2" not in why
                    assert admin.alter_configs(BROKER, "2", [
                        ("ssl.enabled.protocols", SET, "TLSv1.3"),
                        ("sasl.enabled.mechanisms", APPEND, "NTLM")])[0] == Error.INVALID_REQUEST
                    for target in 2, "":  # no name has an empty label
                        error, why = alter(admin, target, {OVERRIDES: "no..host:5"})
                        assert error == Error.INVALID_CONFIG and "no..host" in why, (error, why)
                    assert stored(own, 2) == {}
                    assert alter(admin, 2, {"ssl.keystore.location": renewed}, True) == (0, None)
                    assert at.shows(ports["TLS"], at.key)
                    for key in renewed, None:
                        change(admin, 2, {"ssl.keystore.location": key})
                        wait_for(lambda: at.shows(ports["TLS"], key or at.key), 30, "it is made")
            assert "ERROR" not in node.log()
            # What a provider has read is not quoted; a placeholder must be resolved.
            with open(at.dir + "/secret", "w") as file:
                file.write("hunter2")
            for name in "secret", "none":
                error, why = alter(own, 2, {"ssl.keystore.location": f"${{dir:{at.dir}:{name}}}"})
                assert error == Error.INVALID_REQUEST and "in its log" in why, (error, why)
                assert "hunter2" not in why
            # What the older request leaves out it deletes.
            added: Changes = {"listeners": more, MAP: protocols(**known, NEW="PLAINTEXT")}
            change(own, 2, added)
            wait_for(lambda: stored(own, 2) == added, 30, "it is stored")
            assert replace(own, 2, {"listeners": more})[0] == Error.INVALID_REQUEST
            # A store that is broken keeps no other setting from changing.
            os.remove(at.key)
            change(own, 2, {"log.retention.ms": "1000000", jaas: f'{PLAIN} user_bob="y";'})
            # Each resource of a request has its own result.
            assert own.create_topic("t", replicas=1) == 0
            results = own.ask("IncrementalAlterConfigs", validate_only=False, resources=[
                {"resource_type": kind, "resource_name": name,
                 "configs": [{"name": key, "config_operation": SET, "value": value}]}
                for kind, name, key, value in [(BROKER, "2", "ssl.keystore.location", "/none"),
                                               (TOPIC, "t", "retention.ms", "123456"),
                                               (BROKER_LOGGER, "2", "root", "INFO"),
                                               (TOPIC, "t2", "retention.ms", "1")]])["responses"]
            assert [(r["resource_name"], r["error_code"]) for r in results] == [
                ("2", Error.INVALID_REQUEST), ("t", 0), ("2", 0), ("t2", 3)], results
            wait_for(lambda: own.describe_configs(TOPIC, "t")[0]["retention.ms"]["value"] ==
                     "123456", 30, "the topic has it")


@case
def brokers_follow_their_own_login() -> None:
    with site("login") as at:
        jaas = "listener.name.nodes.plain.sasl.jaas.config"

        def line(password: str) -> str:
            return f'{PLAIN} username="node" password="{password}" user_node="{password}";'
        more = {MAP: protocols(NODES="SASL_PLAINTEXT"), "sasl.enabled.mechanisms": "PLAIN",
                "sasl.mechanism.inter.broker.protocol": "PLAIN", jaas: line("old")}
        _, ports = combined(at, more)
        second = {"NODES": free_port(), "CLIENT": free_port()}
        add_node(at, 2, "broker", ports["CONTROLLER"], second, more).wait_for_line("unfenced")
        with at.connect(ports["CLIENT"]) as one, at.connect(second["CLIENT"]) as two:
            error, why = alter(one, 1, {jaas: f'{PLAIN} user_node="new";'})
            assert error == Error.INVALID_REQUEST and "no username" in why, why
            for key in "sasl.enabled.mechanisms", "listener.name.nodes.sasl.enabled.mechanisms":
                error, why = alter(one, 1, {key: "SCRAM-SHA-256"})
                assert error == Error.INVALID_REQUEST and "must include PLAIN" in why, (error, why)
                assert alter(one, 1, {key: "SCRAM-SHA-256,PLAIN"}, True) == (0, None)
            change(two, 2, {jaas: line("new")})
            # Broker 1 cannot ask broker 2 now, and confirms nothing in its name.
            harmless: Changes = {"ssl.client.auth": "none"}
            wait_for(lambda: "Send the request to that node" in
                     (alter(one, 2, harmless, True)[1] or ""), 30, "the old password is refused")
            change(one, 1, {jaas: line("new")})
            wait_for(lambda: alter(one, 2, harmless, True) == (0, None), 30, "it has the new one")


@case
def stored_settings_with_a_prefix_are_described() -> None:
    """Kafka's tool before 4.0 sends back what it was shown, and AlterConfigs deletes the rest."""
    with site("described") as at:
        _, ports = combined(at, {MAP: protocols(CLIENT="SSL")})
        auth, password, limit = (f"listener.name.client.{name}" for name in (
            "ssl.client.auth", "ssl.key.password", "max.connections"))
        with at.connect(ports["NODES"]) as admin:
            change(admin, "", {limit: "50"})
            change(admin, 1, {auth: "required"})
            wait_for(lambda: not at.serves(ports["CLIENT"], True), 30, "it is locked")
            assert stored(admin, 1) == {auth: "required"}
            for resource in "", "1":
                entry = admin.describe_configs(BROKER, resource, [limit])[0][limit]
                assert (entry["value"], entry["config_source"]) == ("50", SOURCE_CLUSTER), entry
            assert auth not in admin.describe_configs(BROKER, "")[0]
            more: Changes = {password: "hunter2"}
            change(admin, 1, more | {limit: "60"})
            wait_for(lambda: limit in stored(admin, 1), 30, "it is stored")
            assert stored(admin, 1) == dict.fromkeys(more) | {auth: "required", limit: "60"}


@case
def a_trial_is_not_passed_around_when_brokers_advertise_one_address() -> None:
    with site("circle") as at:
        _, ports = combined(at)
        second = {"NODES": free_port(), "CLIENT": free_port()}
        add_node(at, 2, "broker", ports["CONTROLLER"], second,
                 {"advertised.listeners": listeners(NODES=ports["NODES"])}
                 ).wait_for_line("unfenced")
        repair: Changes = {"advertised.listeners": listeners(**second)}
        with at.connect(ports["NODES"]) as broker, at.connect(ports["CONTROLLER"]) as controller:
            wait_for(lambda: alter(broker, 2, repair, True)[0] != 0, 30, "it knows broker 2")
            error, why = alter(broker, 2, repair)
            assert error == Error.INVALID_REQUEST and "another node responds" in why, (error, why)
            change(controller, 2, repair)
            wait_for(lambda: alter(broker, 2, repair, True) == (0, None), 30, "it is reached")


@case
def a_default_is_tried_by_every_broker() -> None:
    with site("default") as at:
        _, ports = combined(at, {OVERRIDES: "127.0.0.1:100"})
        second = {"NODES": free_port(), "CLIENT": free_port()}
        add_node(at, 2, "broker", ports["CONTROLLER"], second).wait_for_line("unfenced")
        bad: Changes = {"max.connections.per.ip": "0"}
        for port in ports["NODES"], ports["CONTROLLER"]:
            with at.connect(port) as admin:
                wait_for(lambda: alter(admin, "", bad, True)[0] != 0, 30, "it asks broker 2")
                error, why = alter(admin, "", bad)
                assert error == Error.INVALID_REQUEST and "Broker 2: " in why, (error, why)
                change(admin, "", {"max.connections.per.ip": "1000"})


def http_status(port: int, path: str) -> int:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{port}{path}", timeout=60) as response:
            return int(response.status)
    except urllib.error.HTTPError as error:
        return error.code


@case
def a_node_that_cannot_apply_its_stored_settings_is_repaired() -> None:
    with site("repair") as at:
        http = free_port()
        node, ports = combined(at, {"craft.http.listener": f"127.0.0.1:{http}",
                                    "config.providers": "dir", "config.providers.dir.class": DIRS,
                                    ALLOWED_PATHS: at.dir})
        with open(at.dir + "/path", "w") as file:
            file.write(at.issue("own"))
        key = "listener.name.tls.ssl.keystore.location"
        tls = free_port()
        with at.connect(ports["NODES"]) as admin:
            change(admin, 1, {"listeners": listeners(**ports, TLS=tls), MAP: protocols(TLS="SSL"),
                              key: f"${{dir:{at.dir}:path}}"})
        node.wait_for_line("listening listener=TLS")
        history = "/console/history?broker=1"
        assert http_status(http, history) == 401
        os.remove(at.dir + "/path")
        restart(node, "stored settings cannot be applied")
        assert http_status(http, history) == 503  # its file has no listener that asks for a login
        node.settings["craft.ignored.stored.settings"] = "ssl.keystore.location"
        restart(node)
        assert at.shows(tls, at.key)
        del node.settings["craft.ignored.stored.settings"]
        restart(node, "stored settings cannot be applied")
        must("kafka-configs", "--bootstrap-controller", f"127.0.0.1:{ports['CONTROLLER']}",
             "--alter", "--entity-type", "brokers", "--entity-name", "1", "--delete-config", key)
        node.wait_for_line("unfenced")
        assert at.shows(tls, at.key)


@case
def a_listener_that_a_stored_map_leaves_out_is_not_opened() -> None:
    with site("left-out") as at:
        node, ports = combined(at, {MAP: protocols(CLIENT="SSL")})
        partial: Changes = {MAP: "NEW:PLAINTEXT"}
        with at.connect(ports["NODES"]) as admin:
            moved: Changes = {"listeners": listeners(**ports | {"CLIENT": free_port()})}
            error, why = alter(admin, 1, partial | moved)
            assert error == Error.INVALID_REQUEST and "protocol of CLIENT" in why, (error, why)
        # Stored untried, as while a broker is down.
        node.settings["craft.ignored.stored.settings"] = MAP
        restart(node)
        with at.connect(ports["NODES"]) as admin:
            change(admin, 1, partial)
        del node.settings["craft.ignored.stored.settings"]
        restart(node, "name the protocol of CLIENT")
        assert "unfenced" not in node.log()


@case
def a_stored_protocol_of_the_inter_broker_listener_is_deleted() -> None:
    with site("protocol") as at:
        node, ports = combined(at, {"craft.ignored.stored.settings": MAP})
        with at.connect(ports["CLIENT"]) as admin:
            change(admin, 1, {MAP: protocols(NODES="SSL")})
        del node.settings["craft.ignored.stored.settings"]
        restart(node)
        with at.connect(ports["CLIENT"]) as admin:
            assert alter(admin, 1, {MAP: None})[0] == Error.INVALID_REQUEST
        node.settings["craft.ignored.stored.settings"] = MAP
        restart(node)
        with at.connect(ports["NODES"]) as admin:
            change(admin, 1, {MAP: None})
            wait_for(lambda: stored(admin, 1) == {}, 30, "it is deleted")


@case
def controllers_follow_their_keys_and_log_levels() -> None:
    with site("controllers") as at:
        ports = {3001: free_port(), 3002: free_port()}
        for node_id, port in ports.items():
            add_node(at, node_id, "controller", ports[3001], {"CONTROLLER": port},
                     {MAP: protocols(CONTROLLER="SSL")})
        login = at.dir + "/secure/admin.properties"
        configs = ["kafka-configs", "--bootstrap-controller", f"127.0.0.1:{ports[3001]}",
                   "--command-config", login]
        renewed = at.issue("renewed")
        key = "listener.name.controller.ssl.keystore.location"
        wait_for(lambda: at.serves(ports[3001], True), 90, "the controller listens")
        with at.connect(ports[3001], True) as admin:
            for node in at.nodes:
                wait_for(lambda: alter(admin, node.id, {key: renewed}, True)[0] == 0, 90, "known")
                stranger = at.issue(f"stranger-{node.id}", "other")
                for changes in {key: "/none"}, {key: stranger}, {"listeners": listeners(X=1)}:
                    assert alter(admin, node.id, {**changes})[0] == Error.INVALID_REQUEST, changes
                change(admin, node.id, {key: renewed})
                wait_for(lambda: at.shows(ports[node.id], renewed), 30, "it is made")
                logger = ["--broker-logger", str(node.id)]
                must(*configs, *logger, "--alter", "--add-config", "root=DEBUG")
                assert "root=DEBUG" in must(*configs, *logger, "--describe")
                assert "log level changed from=INFO to=DEBUG" in node.log()
        restart(at.nodes[1], "listening")
        wait_for(lambda: at.shows(ports[3002], renewed), 90, "it holds after a restart")
        os.rename(renewed, renewed + ".away")
        restart(at.nodes[1], "stored settings cannot be applied")
        os.rename(renewed + ".away", renewed)
        wait_for(lambda: at.shows(ports[3002], renewed), 90, "it takes a keystore that comes late")


@case
def the_log_level_of_a_broker_is_set() -> None:
    with site("levels") as at:
        node, ports = combined(at, {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:CN=node", "ssl.client.auth": "required",
            MAP: protocols(CONTROLLER="SSL", NODES="SSL")})
        with at.connect(ports["NODES"], True, at.key) as admin:
            def root() -> tuple[str, int]:
                entry = admin.describe_configs(BROKER_LOGGER, "1")[0]["root"]
                return entry["value"], entry["config_source"]
            for name, operation, expected in [
                    ("1", ("root", SET, "LOUD"), Error.INVALID_CONFIG),
                    ("1", ("kafka.server", SET, "WARN"), Error.INVALID_CONFIG),
                    ("1", ("root", DELETE, None), Error.INVALID_REQUEST),
                    ("1", ("root", APPEND, "WARN"), Error.INVALID_REQUEST),
                    ("1", ("root", SET, None), Error.INVALID_REQUEST),
                    ("2", ("root", SET, "WARN"), Error.INVALID_REQUEST),
                    ("", ("root", SET, "WARN"), Error.INVALID_REQUEST)]:
                assert admin.alter_configs(BROKER_LOGGER, name, [operation])[0] == expected
            assert admin.alter_configs(BROKER_LOGGER, "1", [("root", SET, "WARN")], True)[0] == 0
            assert admin.describe_configs(BROKER_LOGGER, "2") == ({}, Error.INVALID_REQUEST)
            for port, tls, key in ((ports["CLIENT"], False, None),
                                   (ports["CONTROLLER"], True, at.dir + "/secure/admin.pem")):
                with at.connect(port, tls, key) as nobody:
                    assert nobody.alter_configs(BROKER_LOGGER, "1", [("root", SET, "WARN")])[0] \
                        == Error.CLUSTER_AUTHORIZATION_FAILED
                    assert nobody.describe_configs(BROKER_LOGGER, "1") == (
                        {}, Error.CLUSTER_AUTHORIZATION_FAILED)
                    error, why = alter(nobody, 1, {"ssl.keystore.location": "/none"})
                    assert error == Error.CLUSTER_AUTHORIZATION_FAILED and "/none" not in why
            assert root() == ("INFO", SOURCE_LOGGER)
            login = at.dir + "/node.properties"
            with open(login, "w") as file:
                file.write("security.protocol=SSL\n")
                file.writelines(f"{name}={value}\n" for name, value in at.stores.items())
            configs = ["kafka-configs", "--bootstrap-server", f"127.0.0.1:{ports['NODES']}",
                       "--command-config", login, "--broker-logger", "1"]
            assert tool(*configs, "--alter", "--add-config", "none=WARN").returncode == 1
            must(*configs, "--alter", "--add-config", "root=WARN")
            assert root() == ("WARN", SOURCE_LOGGER)
            assert "root=WARN" in must(*configs, "--describe")
        node.stop()
        assert " INFO " not in node.log().split("to=WARN")[1], "a stop has lines of INFO"


enter_own_network()
main(own_clusters=True)
