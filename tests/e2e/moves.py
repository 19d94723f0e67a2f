"""Moving partitions, for the tests of it."""
from lib import Cluster, views, wait_for
from raw import Raw


def raw(cluster: Cluster) -> Raw:
    return Raw(cluster.address(next(node for node in cluster.brokers if node in cluster.up)))


def replicas(cluster: Cluster, topic: str) -> dict[int, tuple[list[int], int, set[int]]]:
    """{partition: (replicas, leader, ISR as a set)}"""
    return {number: (list(p.replicas), p.leader, set(p.isrs))
            for number, p in cluster.metadata(topic).partitions.items()}


def wait_until_known(cluster: Cluster, topic: str, targets: dict[int, list[int]],
                     deadline_s: float = 30) -> None:
    """Every broker that runs names these replicas: {partition: replicas}."""
    wait_for(lambda: all(view[p]["ReplicaNodes"] == target for view in views(cluster, topic)
                         for p, target in targets.items()),
             deadline_s, f"{topic} is known to be on {targets}")


def move(cluster: Cluster, topic: str, targets: dict[int, list[int]],
         deadline_s: float = 30) -> None:
    """Moves partitions and waits for the end: {partition: replicas}."""
    with raw(cluster) as admin:
        codes = admin.alter_reassignments({(topic, p): r for p, r in targets.items()})
        assert set(codes.values()) == {0}, codes
        wait_for(lambda: not admin.list_reassignments(), deadline_s, f"{topic} has moved")
    wait_until_known(cluster, topic, targets, deadline_s)

    def in_sync() -> bool:
        now = replicas(cluster, topic)
        return all(now[p][2] == set(r) for p, r in targets.items())
    wait_for(in_sync, deadline_s, f"all replicas of {topic} are in sync")
    cluster.settle()
