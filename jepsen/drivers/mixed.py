"""A cluster in the middle of a migration: every second node is Apache Kafka and the others are
craft, among the controllers and among the brokers."""
from drivers.craft import Cluster as CraftCluster
from drivers.driver import Node
from drivers.kafka import Cluster as KafkaCluster


class Cluster(KafkaCluster):
    needs_warm_up = False

    def is_craft(self, node: Node) -> bool:
        """So craft has two of three brokers, and Apache Kafka two of three controllers."""
        return node.id % 2 == node.is_broker

    def command(self, node: Node) -> list[str]:
        return CraftCluster.command(self, node) if self.is_craft(node) else super().command(node)
