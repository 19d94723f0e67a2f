"""What a leader tells a consumer while it cannot know whether it has a successor."""
from lib import Cluster, Error, case, create_topic, main, produce_all, unique, wait_for
from wire import Connection


def fetch_error(port: int, topic: str, offset: int, wait_ms: int = 0) -> int:
    """On a new connection, since such a leader closes them."""
    with Connection("127.0.0.1", port) as connection:
        response = connection.call(
            "Fetch", 11, ReplicaId=-1, MaxBytes=1000, SessionEpoch=-1, MinBytes=1,
            MaxWaitMs=wait_ms, Topics=[{
                "Topic": topic, "Partitions": [{"Partition": 0, "CurrentLeaderEpoch": -1,
                                                "FetchOffset": offset, "PartitionMaxBytes": 1}]}])
    return int(response["Responses"][0]["Partitions"][0]["ErrorCode"])


@case
def idle_followers_confirm_their_leader(cluster: Cluster) -> None:
    topic = create_topic(cluster, unique("idle"), 1, 2)
    port = cluster.port(cluster.leader_of(topic, 0))
    wait_for(lambda: fetch_error(port, topic, 0, wait_ms=3500) == 0, 30, "an idle partition")
    assert fetch_error(port, topic, 1) == Error.OFFSET_OUT_OF_RANGE


@case
def a_consumer_beyond_the_log_end_keeps_its_position(cluster: Cluster) -> None:
    """The leader's session lasts throughout."""
    topic = create_topic(cluster, unique("ahead"), 1, 2)
    leader = cluster.leader_of(topic, 0)

    def expect(offset: int, error: int) -> None:
        def has_it() -> bool:
            try:
                return fetch_error(cluster.port(leader), topic, offset) == error
            except ConnectionError:
                return False
        wait_for(has_it, 30, f"error {error} at offset {offset}")
    expect(1, Error.OFFSET_OUT_OF_RANGE)
    others = [node for node in cluster.nodes if node != leader]
    for node in others:
        cluster.pause(node)
    try:
        expect(1, Error.NOT_LEADER_OR_FOLLOWER)
        expect(0, 0)
    finally:
        for node in others:
            cluster.resume(node)
    cluster.wait_until_whole()


@case
def an_eligible_replica_may_be_a_successor_until_it_is_fenced(cluster: Cluster) -> None:
    """Only below min.insync.replicas does a replica that leaves the ISR stay eligible."""
    port = cluster.port("broker-1")
    topics = {unique(f"alone-{min_isr}"): min_isr for min_isr in (1, 2)}
    for topic, min_isr in topics.items():
        assert cluster.craft("topic", "create", topic, "--assignment", "1:2", "--config",
                             f"min.insync.replicas={min_isr}", "-b", cluster.bootstrap)[0] == 0
    cluster.wait_until_whole()

    def is_alone() -> bool:
        with Connection("127.0.0.1", port) as connection:
            found = connection.call("Metadata", 1, Topics=[{"Name": name} for name in topics])
        return all(topic["Partitions"][0]["IsrNodes"] == [1] for topic in found["Topics"])

    def errors() -> list[int]:
        return [fetch_error(port, topic, 9) for topic in topics]
    cluster.pause("broker-2")
    try:
        for topic in topics:
            produce_all(cluster, topic, [{"value": b"only here"}], acks=1,
                        **{"bootstrap.servers": cluster.address("broker-1")})
        wait_for(is_alone, 30, "the leader alone in its ISRs")
        assert errors() == [Error.OFFSET_OUT_OF_RANGE, Error.NOT_LEADER_OR_FOLLOWER], errors()
    finally:
        cluster.kill("broker-2")
    wait_for(lambda: errors() == [Error.OFFSET_OUT_OF_RANGE] * 2, 30, "a reset without broker 2")
    cluster.start("broker-2")
    cluster.wait_until_whole()


main(needs_nodes=True, controllers=1, brokers=2,
     overrides=["broker.session.timeout.ms=120000", "replica.lag.time.max.ms=4000"])
