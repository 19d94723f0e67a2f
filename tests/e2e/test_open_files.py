#!/usr/bin/python3
"""Brokers with more logs than they may keep files open."""
from lib import Cluster, case, create_topic, main, produce_all


@case
def a_follower_catches_up_with_few_open_files_and_doctor_warns() -> None:
    def warned() -> list[str]:
        rows = cluster.craft_json("doctor", "-b", cluster.bootstrap)  # it exits with 0
        return sorted(row["target"] for row in rows if row["kind"] == "open_files_low")

    cluster = Cluster("few-files", controllers=1, brokers=2,
                      overrides=["offsets.topic.num.partitions=1"])
    cluster.wrapper = ["prlimit", "--nofile=512"]  # 64 files stay open
    cluster.start()
    create_topic(cluster, "few", 8, 2)
    assert warned() == []
    create_topic(cluster, "many", 100, 2, min_insync_replicas=1)
    assert warned() == ["broker 1", "broker 2"]
    cluster.stop("broker-2")
    produce_all(cluster, "many", [{"value": b"x", "partition": p} for p in range(100)])
    cluster.start("broker-2")
    cluster.wait_until_whole()
    cluster.stop()


main(own_clusters=True)
