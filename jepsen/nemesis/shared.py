"""Faults that all nodes share. No failover helps, so the cluster should only wait for their end."""
import os
from collections.abc import Callable
from random import Random

from drivers.driver import CONTROLLER_PORT, Node
from isolate import must
from nemesis import partition, preload
from nemesis.fault import NOT_STARTED, Excuse, Family, Scene, Value, is_failed_start
from nemesis.partition import cut, members, names
from nemesis.process import hold, kill, let_go, start, whom
from network import both_ways
from resolver import SERVERS

BLIP_S = 6  # with the heartbeat interval, less than the default session of 9 s


def addresses(scene: Scene, nodes: list[Node]) -> set[str]:
    return {scene.network.machines[node.name] for node in nodes}


def all_nodes(scene: Scene, rng: Random) -> Value:
    """No node reaches another. Clients reach all."""
    return cut(both_ways(members(scene, rng), members(scene, rng)))


def refused(scene: Scene, rng: Random) -> Value | None:
    active = scene.watcher.active_controller()
    return {"what": "refused", "controller": active.name} if active else None


def refuse(scene: Scene, value: Value) -> None:
    """Like a proxy that restarts: the brokers' connections are reset, and new ones refused."""
    controller, network = value["controller"], scene.network
    brokers = addresses(scene, [node for node in scene.driver.brokers if not node.is_controller])
    network.filter(controller, "refused", [
        f"ip saddr {broker} tcp dport {CONTROLLER_PORT} reject with tcp reset"
        for broker in brokers])
    for broker in brokers:
        must(*network.inside(controller), "ss", "--kill", "--tcp", "state", "established",
             f"sport = :{CONTROLLER_PORT} and dst {broker}")


def forget_connections(scene: Scene, value: Value) -> None:
    """Like a firewall that has lost its state: it drops the packets of all connections between
    nodes that are open now, and passes new ones."""
    peers = addresses(scene, scene.driver.nodes)
    for node in scene.driver.nodes:
        listed = must(*scene.network.inside(node.name), "ss", "--no-header", "--tcp", "--numeric",
                      "state", "established").replace("[::ffff:", "").replace("]", "")
        ends = [[end.rpartition(":") for end in line.split()[2:4]] for line in listed.splitlines()]
        scene.network.filter(node.name, "forgotten", [
            f"iif != lo ip saddr {peer[0]} tcp sport {peer[2]} tcp dport {own[2]} drop"
            for own, peer in ends if peer[0] in peers])


def pass_connections(scene: Scene, value: Value) -> None:
    for name in names(scene.driver.nodes):
        scene.network.filter(name, "forgotten", [])


def all_syncs(scene: Scene, rng: Random) -> Value | None:
    value = whom("brokers")(scene, rng)
    return value and {**value, "what": "hung-syncs"}


def hang_syncs(scene: Scene, value: Value) -> None:
    hold(scene, value)
    for node in scene.nodes(value):
        preload.tell(node, syncs_hang=True)


def finish_syncs(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        preload.tell(node, syncs_hang=False)
    let_go(scene, value)


def silence_servers(scene: Scene, value: Value) -> None:
    """Apache Kafka may fail to start without the names of the controllers (X-STARTING)."""
    assert scene.network.resolver
    scene.network.resolver.silent = SERVERS[:value["servers"]]
    scene.excuses += [Excuse(node.name, status, value, is_failed_start) for status in NOT_STARTED
                      for node in scene.driver.nodes if not scene.driver.is_craft(node)]


def restore_servers(scene: Scene, value: Value) -> None:
    assert scene.network.resolver
    scene.network.resolver.silent = ()
    scene.network.resolver.wrong = {}
    scene.excuse_no_more(value)


def exchanged(role: str) -> Callable[[Scene, Random], Value | None]:
    """Apache Kafka's nodes keep their connections to a wrong node."""
    def draw(scene: Scene, rng: Random) -> Value | None:
        value = whom(role)(scene, rng)
        if not value or len(value["nodes"]) < 2 or \
                not all(map(scene.driver.is_craft, scene.driver.nodes)):
            return None
        return value
    return draw


def exchange_addresses(scene: Scene, value: Value) -> None:
    """Like pods that restart on each other's addresses, while caches still have the old ones."""
    assert scene.network.resolver
    right = [scene.network.machines[name] for name in value["nodes"]]
    scene.network.resolver.wrong = dict(zip(right, right[1:] + right[:1]))
    kill(scene, value)
    start(scene, value)


def begin_dns(scene: Scene, value: Value) -> None:
    (silence_servers if "servers" in value else exchange_addresses)(scene, value)


def why_no_dns() -> str | None:
    """Often it is a link into /run, which the test has covered."""
    return None if os.path.exists("/etc/resolv.conf") else "/etc/resolv.conf is no plain file"


Action = Callable[[Scene, Value], None]
# What begins and what ends a fault, by its value's "what".
ACTIONS: dict[str, tuple[Action, Action]] = {
    "cut": (partition.begin, partition.end),
    "refused": (refuse,
                lambda scene, value: scene.network.filter(value["controller"], "refused", [])),
    "forgotten": (forget_connections, pass_connections),
    "hung-syncs": (hang_syncs, finish_syncs),
}


def begin(scene: Scene, value: Value) -> None:
    ACTIONS[value.get("what", "cut")][0](scene, value)


def end(scene: Scene, value: Value) -> None:
    ACTIONS[value.get("what", "cut")][1](scene, value)


BLIP = Family("blip", {"brokers-from-controllers": partition.roles, "all-nodes": all_nodes,
                       "refused": refused}, begin, end, lasts_max_s=BLIP_S)
SHARED = Family("shared", {"all-nodes": all_nodes, "all-syncs": all_syncs,
                           "firewall-state": lambda scene, rng: {"what": "forgotten"}},
                begin, end, preload.why_not, lasts_min_s=15)
DNS = Family("dns", {"slow": lambda scene, rng: {"servers": 1},
                     "silent": lambda scene, rng: {"servers": len(SERVERS)},
                     "exchanged-brokers": exchanged("brokers"),
                     "exchanged-controllers": exchanged("controllers")},
             begin_dns, restore_servers, why_no_dns, lasts_min_s=15)
