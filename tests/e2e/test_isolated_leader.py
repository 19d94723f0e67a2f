"""What a leader tells a consumer while it cannot know whether it has a successor."""
from lib import Cluster, Error, case, create_topic, main, unique, wait_for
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


main(needs_nodes=True, controllers=1, brokers=2, overrides=["broker.session.timeout.ms=120000"])
