#!/usr/bin/python3
"""A tuning setting that does nothing, or does harm, is pointed out."""
import subprocess

from cli_lib import at, json_at
from lib import BIN, Cluster, case, main, require_free_space


def findings(cluster: Cluster) -> str:
    return "\n".join(f"{row['target']}: {row['finding']}" for row in json_at(cluster, "doctor")
                     if row["check"] == "settings")


@case
def commands_warn_of_a_setting_without_effect(cluster: Cluster) -> None:
    for command in ("config set defaults background.threads=20",
                    "config set group g streams.num.warmup.replicas=3",
                    "topic create t --config compression.zstd.level=5",
                    "topic alter t --config compression.gzip.level=5"):
        name = command.split()[-1].split("=")[0]
        assert f"warning: {name} has no effect" in at(cluster, *command.split())[1], command
    for command in ("config set defaults log.cleaner.threads=2", "config set topic t flush.ms=7",
                    "config unset defaults background.threads"):
        assert at(cluster, *command.split())[1] == "", command
    tool = subprocess.run([f"{BIN}/kafka-configs", "--bootstrap-server", cluster.bootstrap,
                           "--broker", "1", "--alter", "--add-config", "num.io.threads=9"],
                          capture_output=True, text=True, check=True, timeout=60)
    assert "num.io.threads has no effect" in tool.stderr, tool


@case
def doctor_does_not_take_a_stored_value_for_the_one_in_use(cluster: Cluster) -> None:
    out, err = at(cluster, "config", "set", "broker", "2", "num.replica.fetchers=8")
    assert out == "changed broker 2\n" and "only from its file" in err, (out, err)
    found = findings(cluster)
    assert "all brokers: consistent" in found, found
    assert "broker 2: the dynamic num.replica.fetchers has no effect" in found, found


@case
def doctor_names_a_small_socket_buffer(cluster: Cluster) -> None:
    found = at(cluster, "doctor")[0]
    assert "socket.send.buffer.bytes=102400 slows" in found, found
    assert "socket.receive.buffer.bytes" not in found, found


require_free_space()
main(needs_nodes=True, controllers=1, brokers=2,
     overrides=["socket.send.buffer.bytes=102400", "offsets.topic.num.partitions=1"])
