"""What nodes tell Prometheus, and whether they are ready."""
import gzip
import struct
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, TopicPartition

import cli_lib
from lib import (Cluster, case, http_get, main, metric, new_topic, produce_all, scrape, unique,
                 wait_for)
from raw import APPEND, CLIENT_METRICS, DELETE, SET, Raw
from wire import Connection, uvarint

# Series that the boards of Strimzi, of kafka_exporter and Confluent's are made of, by who has them.
OF_ALL = """
    kafka_server_raftmetrics_current_leader kafka_server_raftmetrics_current_vote
    kafka_server_raftmetrics_current_epoch kafka_server_raftmetrics_current_state
    kafka_server_raftmetrics_high_watermark kafka_server_raftmetrics_log_end_offset
    kafka_server_raftmetrics_append_records_rate kafka_server_raftmetrics_fetch_records_rate
    kafka_network_socketserver_networkprocessoravgidle_percent
    kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent
    kafka_server_socket_server_metrics_connection_count process_open_fds process_cpu_seconds_total
    kafka_network_requestmetrics_totaltimems kafka_network_requestmetrics_requests_total
    """.split()
OF_CONTROLLERS = """
    kafka_controller_kafkacontroller_activecontrollercount
    kafka_controller_controllerstats_uncleanleaderelections_total
    kafka_server_raftchannelmetrics_incoming_byte_total
    kafka_server_raftchannelmetrics_outgoing_byte_total
    kafka_server_raftchannelmetrics_request_total kafka_server_raftchannelmetrics_response_total
    """.split()
OF_ACTIVE = """
    kafka_controller_kafkacontroller_offlinepartitionscount
    kafka_controller_kafkacontroller_activebrokercount
    kafka_controller_kafkacontroller_fencedbrokercount
    kafka_controller_kafkacontroller_globaltopiccount
    kafka_controller_kafkacontroller_globalpartitioncount
    kafka_controller_kafkacontroller_preferredreplicaimbalancecount
    kafka_server_raftmetrics_commit_latency_avg
    """.split()
OF_BROKERS = """
    kafka_server_replicamanager_leadercount kafka_server_replicamanager_partitioncount
    kafka_server_replicamanager_underreplicatedpartitions
    kafka_server_replicamanager_isrshrinks_total kafka_server_replicamanager_isrexpands_total
    kafka_server_kafkaserver_brokerstate kafka_cluster_partition_atminisr
    kafka_cluster_partition_underminisr kafka_cluster_partition_replicascount
    kafka_server_brokertopicmetrics_bytesin_total kafka_server_brokertopicmetrics_bytesout_total
    kafka_server_brokertopicmetrics_messagesin_total
    kafka_server_brokertopicmetrics_totalproducerequests_total
    kafka_server_brokertopicmetrics_failedproducerequests_total
    kafka_server_brokertopicmetrics_totalfetchrequests_total
    kafka_server_brokertopicmetrics_failedfetchrequests_total
    kafka_log_log_size kafka_log_log_logstartoffset kafka_log_log_logendoffset kafka_brokers
    kafka_topic_partition_replicas kafka_topic_partition_in_sync_replica
    kafka_topic_partition_under_replicated_partition kafka_topic_partition_leader_is_preferred
    kafka_topic_partition_current_offset kafka_topic_partition_oldest_offset kafka_broker_info
    kafka_coordinator_group_groupmetadatamanager_numgroups
    """.split()
OF_SOME_BROKERS = """
    kafka_topic_partitions kafka_consumergroup_current_offset kafka_consumergroup_lag
    kafka_consumergroup_lag_seconds kafka_consumergroup_lag_sum kafka_consumergroup_members
    """.split()
EXPORTED: dict[str, Callable[[Any], int]] = {
    "replicas": lambda p: len(p["ReplicaNodes"]),
    "in_sync_replica": lambda p: len(p["IsrNodes"]),
    "under_replicated_partition": lambda p: len(p["IsrNodes"]) < len(p["ReplicaNodes"]),
    "leader_is_preferred": lambda p: p["LeaderId"] == p["ReplicaNodes"][0]}


def get(cluster: Cluster, node: str, path: str) -> tuple[int, str]:
    return http_get(cluster.node(node), path)


def of_cluster(cluster: Cluster, name: str, **labels: str) -> float | None:
    found = [scrape(cluster.node(node)).value(name, **labels) for node in cluster.nodes
             if node in cluster.up]
    return sum(v for v in found if v is not None) if any(v is not None for v in found) else None


@case
def known_boards_find_their_series(cluster: Cluster) -> None:
    topic = new_topic(cluster, "boards", 3)
    produce_all(cluster, topic, ({"value": b"x" * 100} for _ in range(300)))
    group = unique("boards")
    read_some(cluster, topic, group, 300)
    wait_for(lambda: of_cluster(cluster, "kafka_consumergroup_lag", consumergroup=group) == 0, 20,
             "the leaders are asked")
    pages = {node: scrape(cluster.node(node)) for node in cluster.nodes}
    active = cluster.active_controller()
    for node, samples in pages.items():
        wanted = OF_ALL + (OF_BROKERS if node in cluster.brokers else OF_CONTROLLERS)
        wanted += OF_ACTIVE if node == active else []
        missing = [name for name in wanted if name not in samples]
        assert not missing, f"{node}: {missing}"
        assert node == active or not set(OF_ACTIVE) & set(samples), node
        role = "leader" if node == active else "observer" if node in cluster.brokers else "follower"
        assert samples.by("kafka_server_raftmetrics_current_state", "current_state") == {role: 1}
    some = {name for node in cluster.brokers for name in pages[node]}
    assert not set(OF_SOME_BROKERS) - some, set(OF_SOME_BROKERS) - some


def read_some(cluster: Cluster, topic: str, group: str, count: int) -> None:
    """Reads and commits so many records as a member of the group."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    left = count
    deadline = time.monotonic() + 60
    while left > 0:
        assert time.monotonic() < deadline, f"{left} records did not come"
        left -= len([m for m in consumer.consume(left, 0.5) if not m.error()])
    consumer.commit(asynchronous=False)
    consumer.close()


@case
def sums_over_all_nodes_are_right(cluster: Cluster) -> None:
    topic = new_topic(cluster, "sums", 6)
    produce_all(cluster, topic, ({"value": b"x" * 100} for _ in range(500)))
    counted = "kafka_server_brokertopicmetrics_messagesin_total"
    assert of_cluster(cluster, counted, topic=topic) == 500
    assert of_cluster(cluster, "kafka_topic_partitions", topic=topic) == 6
    assert of_cluster(cluster, "kafka_topic_partition_replicas", topic=topic) == 18
    assert of_cluster(cluster, "kafka_controller_kafkacontroller_activecontrollercount") == 1
    assert of_cluster(cluster, "kafka_controller_kafkacontroller_activebrokercount") == 3
    assert of_cluster(cluster, "kafka_controller_kafkacontroller_offlinepartitionscount") == 0
    assert of_cluster(cluster, "kafka_topic_partition_current_offset", topic=topic) == 500


@case
def lag_of_a_group_in_records_and_seconds(cluster: Cluster) -> None:
    topic = new_topic(cluster, "lag", 2)
    group = unique("quote\" back\\slash")
    produce_all(cluster, topic, ({"value": b"x", "partition": i % 2} for i in range(200)))
    read_some(cluster, topic, group, 200)
    escaped = group.replace("\\", "\\\\").replace('"', '\\"')

    def lag(name: str) -> float | None:
        return of_cluster(cluster, "kafka_consumergroup_" + name, consumergroup=escaped,
                          topic=topic)
    wait_for(lambda: lag("lag") == 0, 20, "no lag")
    assert lag("lag_seconds") == 0
    assert lag("current_offset_sum") == 200
    produce_all(cluster, topic, ({"value": b"x", "partition": 0} for i in range(50)))
    wait_for(lambda: lag("lag") == 50, 20, "lag of 50 records")
    assert lag("lag_sum") == 50
    wait_for(lambda: (lag("lag_seconds") or 0) > 0, 20, "lag in seconds")


def field(number: int, value: bytes) -> bytes:
    """A field of a Protocol Buffers message: bytes, or a message."""
    return uvarint(number << 3 | 2) + uvarint(len(value)) + value


@case
def what_clients_push_is_shown(cluster: Cluster) -> None:
    node = cluster.brokers[0]
    broker = Connection("127.0.0.1", cluster.port(node))
    told = broker.call("GetTelemetrySubscriptions", 0)
    assert told["PushIntervalMs"] == 1000 and told["RequestedMetrics"], told
    point = bytes([4 << 3 | 1]) + struct.pack("<d", 42.5)
    metric = field(1, b"org.apache.kafka.consumer.lag") + field(5, field(1, point))
    data = field(1, field(2, field(2, metric)))
    push = {"ClientInstanceId": told["ClientInstanceId"], "SubscriptionId": told["SubscriptionId"]}

    def pushed(**fields: Any) -> int:
        return int(broker.call("PushTelemetry", 0, **{**push, **fields})["ErrorCode"])
    gzip_type, invalid_record, unknown_subscription, too_large = 1, 87, 117, 118
    assert pushed(Metrics=b"nonsense") == invalid_record
    assert pushed(Metrics=data, SubscriptionId=7) == unknown_subscription
    bomb = gzip.compress(bytes(4 << 20))
    assert pushed(Metrics=bomb, CompressionType=gzip_type) == too_large
    assert pushed(Metrics=gzip.compress(data), CompressionType=gzip_type) == 0
    shown = scrape(cluster.node(node)).value("craft_client_metric",
                                             metric="org.apache.kafka.consumer.lag")
    assert shown == 42.5, shown
    assert pushed(Metrics=data, Terminating=True) == 0
    assert "craft_client_metric" not in scrape(cluster.node(node))


def gauge(name: str, value: float, **attributes: str | int) -> bytes:
    """MetricsData with one point. Several can be concatenated."""
    point = bytes([4 << 3 | 1]) + struct.pack("<d", value)
    for key, item in attributes.items():
        encoded = field(1, item.encode()) if isinstance(item, str) else b"\x18" + uvarint(item)
        point += field(7, field(1, key.encode()) + field(2, encoded))
    return field(1, field(2, field(2, field(1, name.encode()) + field(5, field(1, point)))))


def series_after(cluster: Cluster, data: bytes, client_id: str, instances: int = 1) -> list[str]:
    """The lines of the page while that many clients have pushed the data."""
    node = cluster.brokers[0]
    with Connection("127.0.0.1", cluster.port(node)) as broker:
        subscription = broker.call("GetTelemetrySubscriptions", 0)["SubscriptionId"]

        def push_all(**fields: Any) -> None:
            for i in range(1, instances + 1):
                assert broker.call("PushTelemetry", 0, client_id=client_id, **fields,
                                   ClientInstanceId=i.to_bytes(16, "big"),
                                   SubscriptionId=subscription)["ErrorCode"] == 0
        push_all(Metrics=data)
        page = get(cluster, node, "/metrics")[1]
        push_all(Metrics=b"", Terminating=True)
    return [line for line in page.splitlines() if line.startswith("craft_client_metric{")]


@case
def pushed_series_are_subscribed_and_distinct(cluster: Cluster) -> None:
    points: list[dict[str, str | int]] = [
        {"node.id": 0}, {"node.id": 2}, {"node_id": "node-3"}, {"thread": "a", "task": 1},
        {"thread": "b", "task": 1}, {}, {"topic": ""}]
    data = b"".join(gauge("org.apache.kafka.a", i, **point) for i, point in enumerate(points))
    lines = series_after(cluster, data + gauge("unsubscribed", 9), "注文" * 40)
    common = (f'craft_client_metric{{metric="org.apache.kafka.a",client_id="{"注文" * 33}",'
              'client_instance_id="AAAAAAAAAAAAAAAAAAAAAQ"')
    assert [line.removeprefix(common) for line in lines] == [
        ',node_id="0"} 0', ',node_id="2"} 1', ',node_id="node-3"} 2',
        ',attributes="thread=a,task=1"} 3', ',attributes="thread=b,task=1"} 4', "} 5"], lines


@case
def pushed_series_take_at_most_16_mib_of_the_page(cluster: Cluster) -> None:
    data = b"".join(gauge(f"org.apache.kafka.{i}", i) for i in range(2000))
    size = sum(len(line) + 1 for line in series_after(cluster, data, "c" * 200, instances=30))
    assert 8 << 20 < size <= 16 << 20, size


@case
def subscriptions_select_clients_and_metrics(cluster: Cluster) -> None:
    node, standard, unknown_subscription = cluster.brokers[0], "org.apache.kafka.", 117
    instance = bytes(15) + b"\xff"
    with Raw(cluster.address(node)) as admin, Connection("127.0.0.1", cluster.port(node)) as client:
        def alter(name: str, *operations: tuple[str, int, str | None]) -> None:
            assert admin.alter_configs(CLIENT_METRICS, name, operations)[0] == 0

        def subscription(interval_ms: int, *metrics: str) -> int:
            """Its id, once it is as given."""
            def current() -> Any:
                told = client.call("GetTelemetrySubscriptions", 0, ClientInstanceId=instance)
                return (told["PushIntervalMs"] == interval_ms and
                        sorted(told["RequestedMetrics"]) == sorted(metrics) and told)
            return int(wait_for(current, 20, f"{metrics} every {interval_ms} ms")["SubscriptionId"])

        def push(subscription_id: int) -> int:
            return int(client.call("PushTelemetry", 0, ClientInstanceId=instance, Terminating=True,
                                   SubscriptionId=subscription_id, Metrics=b"")["ErrorCode"])

        client.call("ApiVersions", 3, ClientSoftwareName="shop", ClientSoftwareVersion="1.2")
        assert subscription(1000, standard) == 1000, "the id that earlier releases give"
        selectors = ["client_instance_id=A+_w", "client_id=te.t", "client_software_name=shop",
                     r"client_software_version=1\.\d", "client_source_address=127.0.0.1",
                     f"client_source_port={client.socket.getsockname()[1]}"]
        for i, selector in enumerate(selectors):  # all but one match; that one only a prefix
            others = [*selectors[:i], selector[:-2], *selectors[i + 1:]]
            alter(f"other-{i}", ("match", SET, ",".join(others)), ("metrics", SET, "other"))
        alter("shop", ("match", SET, ",".join(selectors)), ("metrics", SET, "a,b"),
              ("interval.ms", SET, "500"))
        first = subscription(500, standard, "a", "b")
        assert (push(1000), push(first)) == (unknown_subscription, 0)

        alter("all", ("metrics", SET, "b,c"))
        second = subscription(500, standard, "a", "b", "c")
        assert (push(first), push(second)) == (unknown_subscription, 0)
        alter("all", ("metrics", APPEND, "*"))
        subscription(500, "*")
        assert {name: (entry["value"], entry["config_source"]) for name, entry
                in admin.describe_configs(CLIENT_METRICS, "all")[0].items()} == {
                    "metrics": ("b,c,*", 7), "interval.ms": ("300000", 5), "match": ("", 5)}
        for name in "all", "shop":
            alter(name, *((key, DELETE, None) for key in ("match", "metrics", "interval.ms")))
        subscription(1000, standard)


@case
def ready_is_true(cluster: Cluster) -> None:
    for node in cluster.nodes:
        assert get(cluster, node, "/health/live") == (200, "live\n")
        wait_for(lambda: get(cluster, node, "/health/ready") == (200, "ready\n"), 20,
                 f"{node} is ready")
    assert get(cluster, "broker-1", "/health")[0] == 404

    # Without a quorum brokers are alive and not ready.
    for controller in cluster.controllers[1:]:
        cluster.kill(controller)
    status, why = wait_for(lambda: (get(cluster, "broker-2", "/health/ready")[0] == 503 and
                                    get(cluster, "broker-2", "/health/ready")), 20, "not ready")
    assert why.startswith("not ready: "), why
    assert get(cluster, "broker-2", "/health/live")[0] == 200
    cluster.start()
    for node in cluster.nodes:
        wait_for(lambda: get(cluster, node, "/health/ready")[0] == 200, 30, f"{node} is ready")


@case
def a_dead_broker_is_seen(cluster: Cluster) -> None:
    new_topic(cluster, "seen", 6)

    def of_survivors(change: str) -> float:
        return sum(metric(cluster.node(name), f"kafka_server_replicamanager_isr{change}_total")
                   for name in ("broker-1", "broker-2"))
    shrinks, expands = of_survivors("shrinks"), of_survivors("expands")
    cluster.kill("broker-3")
    wait_for(lambda: of_cluster(
        cluster, "kafka_controller_kafkacontroller_fencedbrokercount") == 1, 20, "it is fenced")
    wait_for(lambda: (of_cluster(
        cluster, "kafka_server_replicamanager_underreplicatedpartitions") or 0) >= 6, 20,
        "partitions lack a replica")
    assert of_survivors("shrinks") == shrinks, "in Kafka, fencing does not count"
    assert (of_cluster(cluster, "craft_controller_isr_shrinks_total") or 0) >= 6
    cluster.node(cluster.active_controller()).wait_for_line("controller: ISR shrunk partition=")
    cluster.node("broker-1").wait_for_line("replica: ISR shrunk partition=")
    cluster.start("broker-3")
    wait_for(lambda: of_cluster(
        cluster, "kafka_server_replicamanager_underreplicatedpartitions") == 0, 30, "all is well")
    assert of_survivors("expands") >= expands + 6


def check_as_kafka_exporter(cluster: Cluster, topic: str, by_partition: bool = True) -> None:
    """That program's series are those of one Metadata response."""
    def metadata() -> Any:
        cluster.settle()
        with cluster.connect(cluster.port("broker-3")) as broker:
            response = broker.call("Metadata", 9, Topics=[{"Name": topic}])
        return {key: response[key] for key in ("Brokers", "Topics")}

    def between_changes() -> Any:
        """A follower may join an ISR meanwhile."""
        before = metadata()
        cluster.settle()
        pages = [scrape(cluster.node(name)) for name in cluster.brokers if name in cluster.up]
        return metadata() == before and (before, pages)
    response, pages = wait_for(between_changes, 30, "scrapes of unchanged metadata")
    assert {page.value("kafka_brokers") for page in pages} == {len(response["Brokers"])}
    partitions = response["Topics"][0]["Partitions"]
    counts = [page.value("kafka_topic_partitions", topic=topic) for page in pages]
    assert [count for count in counts if count is not None] == [len(partitions)], counts
    for name, of in EXPORTED.items():
        wanted = sorted((str(p["PartitionIndex"]), of(p)) for p in partitions)
        found = sorted((labels["partition"], value) for page in pages for labels, value
                       in page.get(f"kafka_topic_partition_{name}", []) if labels["topic"] == topic)
        assert sum(dict(wanted).values()) == sum(value for _, value in found), (name, found)
        assert found == wanted or not by_partition, (name, found, wanted)


@case
def borrowed_names_keep_their_values_in_failures(cluster: Cluster) -> None:
    def of_topic(name: str, topic: str) -> float | None:
        return of_cluster(cluster, name, topic=topic)

    def coordinator(group: str) -> int:
        with cluster.connect(cluster.port("broker-3")) as broker:
            return int(broker.call("FindCoordinator", 2, Key=group)["NodeId"])
    for topic, assignment in ("lost", "1:2,3:2"), ("moved", "1"):
        cli_lib.at(cluster, "topic", "create", topic, "--assignment", assignment)
    cli_lib.at(cluster, "config", "set", "topic", "lost", "min.insync.replicas=1",
               "follower.replication.throttled.replicas=*")
    cli_lib.at(cluster, "config", "set", "broker", "2", "follower.replication.throttled.rate=10000")
    check_as_kafka_exporter(cluster, "lost")

    cluster.kill("broker-2")
    cluster.wait_until_fenced(2)
    check_as_kafka_exporter(cluster, "lost")
    beans = "kafka_server_replicamanager_underreplicatedpartitions"
    before = of_cluster(cluster, beans)
    with cluster.connect(cluster.port("broker-1")) as broker:
        broker.call("AlterPartitionReassignments", 0, TimeoutMs=30000, Topics=[
            {"Name": "moved", "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 2]}]}])
    check_as_kafka_exporter(cluster, "moved")
    assert of_topic("kafka_topic_partition_under_replicated_partition", "moved") == 1
    assert of_topic("kafka_cluster_partition_replicascount", "moved") == 1
    assert of_topic("kafka_cluster_partition_underreplicated", "moved") == 0
    assert of_cluster(cluster, beans) == before, "in Kafka, an added replica does not count"

    # Broker 2 returns, but stays behind. Then the leader dies, and the coordinator does not.
    produce_all(cluster, "lost", ({"value": bytes(900_000), "partition": p} for p in [0] * 3))
    cluster.start("broker-2")
    group = wait_for(lambda: coordinator(name := unique("lost")) == 3 and name, 30, "a group")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    consumer.commit(offsets=[TopicPartition("lost", 0, 1)], asynchronous=False)
    consumer.close()
    max_lag = "kafka_server_replicafetchermanager_maxlag"
    wait_for(lambda: of_topic("kafka_consumergroup_lag", "lost") == 2 and
             metric(cluster.node("broker-2"), max_lag) > 0, 30, "both lags")
    cluster.kill("broker-1")
    cluster.wait_until_fenced(1)
    check_as_kafka_exporter(cluster, "lost")
    assert cluster.metadata("lost").partitions[0].leader == -1
    assert of_cluster(cluster, "kafka_log_log_size", topic="lost", partition="0") is not None
    wait_for(lambda: metric(cluster.node("broker-2"), max_lag) == 0, 20, "nothing to fetch")
    wait_for(lambda: of_topic("kafka_consumergroup_lag", "lost") is None, 20, "the lag is unknown")
    assert of_topic("kafka_consumergroup_current_offset", "lost") == 1
    assert of_cluster(cluster, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount") \
        == sum(p.leader != p.replicas[0] for topic in cluster.metadata().topics.values()
               for p in topic.partitions.values())

    cluster.stop("broker-2")
    cluster.start("broker-2", overrides=["craft.metrics.partitions=false"])
    wait_for(lambda: cluster.unfenced() == {2, 3}, 30, "broker 2 serves")
    check_as_kafka_exporter(cluster, "lost", by_partition=False)
    cli_lib.at(cluster, "topic", "delete", "lost", "moved")
    cluster.stop("broker-2")
    cluster.start()
    cluster.wait_until_whole()


main(needs_nodes=True, overrides=["craft.http.listener=127.0.0.1:0",
                                  "craft.client.telemetry.interval.ms=1000",
                                  "craft.client.telemetry.subscriptions=true"])
