"""One real node with the metadata of a large cluster. Mock brokers hold the partitions: they are
registered and unfenced, but refuse every connection."""
from __future__ import annotations

import socket
import struct
from collections.abc import Iterable
from typing import Any

from guarded import Body, Guarded
from lib import wait_for
from wire import Connection

MOCKS = (11, 12, 13)
LOCAL = "local"  # the one topic of the real broker
PARTITIONS_PER_REQUEST = 5000
SASL_PLAINTEXT = 2
ALL_ACLS = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1,
            "PrincipalFilter": None, "HostFilter": None, "Operation": 1, "PermissionType": 1}


def named(names: Iterable[str]) -> list[Body]:
    return [{"Name": name} for name in names]


def resources(names: Iterable[str]) -> list[Body]:
    return [{"ResourceType": 2, "ResourceName": name, "ConfigurationKeys": None} for name in names]


def next_response(connection: Connection) -> bytes:
    """Not decoded; from behind the correlation id."""
    return bytes(connection.receive(struct.unpack(">i", connection.receive(4))[0])[4:])


class LargeSite(Guarded):
    def default_settings(self, users: list[str]) -> dict[str, Any]:
        return {**super().default_settings(users), "broker.session.timeout.ms": 3600_000,
                "auto.leader.rebalance.enable": "false"}

    def __enter__(self) -> LargeSite:
        super().__enter__()
        self.create_topic(LOCAL)
        self.refusing = socket.socket()
        self.refusing.bind(("127.0.0.1", 0))
        self.epochs = {mock: self.register(mock) for mock in MOCKS}
        for mock in MOCKS:
            self.set_fenced(mock, False)
        return self

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.refusing.close()

    def register(self, mock: int) -> int:
        features = self.broker("admin").call("ApiVersions", 4, ClientSoftwareName="mock",
                                             ClientSoftwareVersion="1")["SupportedFeatures"]
        response = self.controller("node").call(
            "BrokerRegistration", 4, BrokerId=mock, ClusterId=self.cluster_id, Rack=None,
            IncarnationId=bytes([mock] * 16), LogDirs=[bytes([mock] * 16)],
            Listeners=[{"Name": "CLIENT", "Host": "127.0.0.1", "SecurityProtocol": SASL_PLAINTEXT,
                        "Port": self.refusing.getsockname()[1]}],
            Features=[{"Name": feature["Name"], "MinSupportedVersion": feature["MinVersion"],
                       "MaxSupportedVersion": feature["MaxVersion"]} for feature in features])
        assert response["ErrorCode"] == 0, response
        return int(response["BrokerEpoch"])

    def set_fenced(self, mock: int, fenced: bool) -> None:
        def is_published() -> bool:
            self.controller("node").call(
                "BrokerHeartbeat", 1, BrokerId=mock, BrokerEpoch=self.epochs[mock],
                CurrentMetadataOffset=1 << 40, WantFence=fenced)
            brokers = self.broker("admin").call("Metadata", 12, Topics=[])["Brokers"]
            return fenced != any(broker["NodeId"] == mock for broker in brokers)
        wait_for(is_published, 60, f"the new state of broker {mock}")

    def add_topics(self, names: list[str], partitions: int) -> None:
        """Returns when the broker knows them."""
        admin, step = self.broker("admin"), max(PARTITIONS_PER_REQUEST // partitions, 1)
        assignments = [{"PartitionIndex": p, "BrokerIds": [*MOCKS[p % 3:], *MOCKS[:p % 3]]}
                       for p in range(partitions)]
        for first in range(0, len(names), step):
            created = admin.call("CreateTopics", 4, timeoutMs=60000, Topics=[
                {"Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                 "Assignments": assignments} for name in names[first:first + step]])["Topics"]
            assert not any(topic["ErrorCode"] for topic in created), created[0]
        wait_for(lambda: self.has_topic(names[-1]), 60, "the last topic")

    def has_topic(self, name: str) -> bool:
        response = self.broker("admin").call("DescribeConfigs", 1, Resources=resources([name]))
        return not response["Results"][0]["ErrorCode"]
