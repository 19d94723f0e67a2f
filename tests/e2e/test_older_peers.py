#!/usr/bin/python3
"""Nodes send each other only the request versions that the peer offers. Relays in front of real
nodes make them look like an older release."""
from typing import Any

from crossing import check_transactions
from lib import External, admin, case, free_port, main, new_topic, wait_for
from own_nodes import Site, listeners, site
from relay import OlderRelease
from wire import APIS, Connection

OLD_BROKER = {"WriteTxnMarkers": 1, "AddPartitionsToTxn": 4}
OLD_CONTROLLER = {"Fetch": 13, "CreateTopics": 6, "BrokerHeartbeat": 1,
                  "AlterPartitionReassignments": 0}


class Relayed(External):
    """One controller and some brokers, which reach each other only through relays."""

    def __init__(self, at: Site, brokers: int, controller: dict[str, int]) -> None:
        super().__init__()
        self.to_controller = OlderRelease(free_port(), controller)
        self.to_brokers = [OlderRelease(free_port(), OLD_BROKER) for _ in range(brokers)]
        self.ports = [free_port() for _ in range(brokers)]
        common = {
            "controller.quorum.voters": f"9@127.0.0.1:{self.to_controller.port}",
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map":
                "CONTROLLER:PLAINTEXT,NODES:PLAINTEXT,CLIENT:PLAINTEXT"}
        at.add(9, {**common, "process.roles": "controller",
                   "controller.quorum.election.timeout.ms": "100",  # there is one voter
                   "listeners": listeners(CONTROLLER=self.to_controller.behind)})
        for node_id, (relay, port) in enumerate(zip(self.to_brokers, self.ports), 1):
            at.add(node_id, {
                **common, "process.roles": "broker", "inter.broker.listener.name": "NODES",
                "listeners": listeners(NODES=relay.behind, CLIENT=port),
                "advertised.listeners": listeners(NODES=relay.port, CLIENT=port),
                "replica.fetch.wait.max.ms": "50",  # a relay passes on one request at a time
                **{f"{topic}.{what}": str(brokers)
                   for topic in ("offsets.topic", "transaction.state.log")
                   for what in ("num.partitions", "replication.factor")}})
        for node in at.nodes:
            node.format()
            node.start()
        wait_for(lambda: self.to_controller.refused or all(
            " unfenced" in node.log() for node in at.nodes[1:]), 60, "unfenced brokers")
        assert not self.to_controller.refused, self.to_controller.refused

    @property
    def bootstrap(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.ports)

    def open_ports(self) -> list[int]:
        return self.ports

    def metadata(self, topic: str | None = None) -> Any:
        cluster = admin(self).list_topics(topic, timeout=5)
        return cluster.topics[topic] if topic else cluster


@case
def transactions_end_on_older_brokers() -> None:
    with site("transactions") as at:
        cluster = Relayed(at, 2, {})
        check_transactions(cluster)
        for relay in cluster.to_brokers:
            assert set(OLD_BROKER.items()) <= relay.seen and not relay.refused, relay.refused


@case
def forwarded_requests_keep_their_meaning() -> None:
    with site("forwarded") as at:
        cluster = Relayed(at, 1, OLD_CONTROLLER)
        relay, (controller, broker) = cluster.to_controller, at.nodes
        topic = new_topic(cluster, "moved", 1, 1)

        def call(api: str, version: int, **fields: Any) -> Any:
            with Connection("127.0.0.1", cluster.ports[0]) as connection:
                return connection.call(api, version, **fields)

        def offered(api: str) -> Any:
            return next(each["MaxVersion"] for each in call("ApiVersions", 2)["ApiKeys"]
                        if each["ApiKey"] == APIS[api].key)

        def reassigns(may_resize: bool) -> bool:
            try:
                response = call("AlterPartitionReassignments", 1,
                                AllowReplicationFactorChange=may_resize,
                                Topics=[{"Name": topic, "Partitions": [{"Replicas": [1]}]}])
            except ConnectionError:
                return False
            return not response["Responses"][0]["Partitions"][0]["ErrorCode"]

        assert (offered("AlterPartitionReassignments"), offered("Fetch")) == (0, 18)
        call("Metadata", 7, Topics=[{"Name": "automatic"}], AllowAutoTopicCreation=True)
        broker.wait_for_line("topic created topic=automatic")
        assert reassigns(True) and not reassigns(False) and not reassigns(False)
        assert broker.log().count("api=AlterPartitionReassignments wanted=1 offered=0-0") == 1
        assert not relay.refused, relay.refused

        controller.stop()
        relay.highest = {}
        controller.start()
        assert reassigns(True)  # a relay closes its connection only at the next request
        assert reassigns(False)
        wait_for(lambda: offered("AlterPartitionReassignments") == 1, 30, "the newer version")


main(own_clusters=True)
