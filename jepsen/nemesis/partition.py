"""Cuts between machines: they are up, and do not hear each other."""
from collections.abc import Callable, Iterable
from random import Random

from drivers.driver import Node
from nemesis.fault import Family, Scene, Value
from network import Pair, both_ways


def names(nodes: Iterable[Node]) -> list[str]:
    return [node.name for node in nodes]


def members(scene: Scene, rng: Random) -> list[str]:
    """All nodes in a drawn order."""
    found = names(node for node in scene.driver.nodes if node.member)
    rng.shuffle(found)
    return found


def cut(pairs: set[Pair]) -> Value:
    return {"pairs": sorted(pairs)}


def by_role(scene: Scene, rng: Random) -> list[list[str]]:
    """The controllers, the other brokers and the ZooKeepers, each in a drawn order."""
    roles: tuple[list[str], ...] = ([], [], [])
    for node in map(scene.node, members(scene, rng)):
        roles[0 if node.is_controller else 1 if node.is_broker else 2].append(node.name)
    return [of_role for of_role in roles if of_role]


def halves(scene: Scene, rng: Random) -> Value | None:
    """A majority and a minority of the controllers, and so of the brokers. Clients reach all."""
    sides: tuple[list[str], list[str]] = ([], [])
    for of_role in by_role(scene, rng):
        few = (len(of_role) - 1) // 2
        sides[0].extend(of_role[:few])
        sides[1].extend(of_role[few:])
    return cut(both_ways(*sides)) if sides[0] else None


def alone(find: Callable[[Scene, Random], Node | None]) -> \
        Callable[[Scene, Random], Value | None]:
    """A node that hears no other node, but clients."""
    def draw(scene: Scene, rng: Random) -> Value | None:
        node = find(scene, rng)
        return cut(both_ways([node.name], members(scene, rng))) if node else None
    return draw


def one_way(find: Callable[[Scene, Random], Node | None]) -> \
        Callable[[Scene, Random], Value | None]:
    """The others do not hear a node, which hears them."""
    def draw(scene: Scene, rng: Random) -> Value | None:
        node = find(scene, rng)
        return cut({(node.name, other) for other in members(scene, rng) if other != node.name}) \
            if node else None
    return draw


def ring(scene: Scene, rng: Random) -> Value | None:
    """Within each role everybody hears a majority, each another one: its neighbours in a ring.
    Three nodes are all neighbours, so their ring is opened."""
    pairs: set[Pair] = set()
    for drawn in by_role(scene, rng):
        count = len(drawn)
        reach = (count // 2 + 1) // 2
        pairs |= {(a, b) for i, a in enumerate(drawn) for j, b in enumerate(drawn)
                  if reach < (j - i) % count < count - reach} or both_ways(drawn[:1], drawn[-1:])
    return cut(pairs) if pairs else None


def bridge(scene: Scene, rng: Random) -> Value | None:
    """Two halves, each with nodes of both roles, that only one node of each role hears whole."""
    rest = [name for drawn in by_role(scene, rng) for name in drawn[1:]]
    pairs = both_ways(rest[::2], rest[1::2])
    return cut(pairs) if pairs else None


def leader(scene: Scene, rng: Random) -> Node | None:
    return scene.watcher.leader_of_some(rng.random())


def active_controller(scene: Scene, rng: Random) -> Node | None:
    return scene.watcher.active_controller()


def roles(scene: Scene, rng: Random) -> Value:
    """Brokers from controllers."""
    return cut(both_ways(names(scene.driver.brokers), names(scene.driver.controllers)))


def clients(scene: Scene, rng: Random) -> Value:
    """Some clients from some brokers."""
    brokers = names(scene.driver.brokers)
    return cut(both_ways(rng.sample(scene.clients, (len(scene.clients) + 1) // 2),
                         rng.sample(brokers, (len(brokers) + 1) // 2)))


def begin(scene: Scene, value: Value) -> None:
    scene.network.disturb("cut", str(value), [(a, b) for a, b in value["pairs"]])


def end(scene: Scene, value: Value) -> None:
    scene.network.restore("cut", str(value))


PARTITION = Family("partition", {
    "majority": halves,
    "leader-alone": alone(leader),
    "controller-alone": alone(active_controller),
    "one-way": one_way(leader),
    "ring": ring,
    "bridge": bridge,
    "brokers-from-controllers": roles,
    "clients-from-brokers": clients,
    "controller-one-way": one_way(active_controller),
}, begin, end)
