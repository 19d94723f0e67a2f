"""A transaction counts as hanging only if every coordinator could be queried."""
from lib import Cluster, case, main
from own_nodes import must, tool
from txn import producer_of


@case
def a_transaction_whose_coordinator_is_down_is_not_aborted() -> None:
    cluster = Cluster("down", controllers=1, brokers=2)
    cluster.start()
    broker = "--bootstrap-server", cluster.address("broker-1")
    for topic, node in ("data", "1"), ("__transaction_state", "2"):
        must("kafka-topics", "--create", "--topic", topic, "--replica-assignment", node, *broker)
    producer = producer_of(cluster, "open")
    producer.begin_transaction()
    producer.produce("data", b"x")
    assert producer.flush(30) == 0
    cluster.stop("broker-2")
    cluster.wait_until_fenced(2)
    run = tool("craft", "txn", "abort", "--hanging", "--topic", "data", "--older-than", "0",
               *broker)
    assert "aborted" not in run.stdout and "COORDINATOR_NOT_AVAILABLE" in run.stderr, run


main(own_clusters=True)
