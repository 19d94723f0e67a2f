#!/usr/bin/python3
"""tests/harness: a node that ends badly fails its test, settle() waits for a slow broker, and a
load excuses no more than it should."""
import os
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock, patch

from confluent_kafka import KafkaError

from lib import BIN, Cluster, case, fresh_dir, main
from load import Writer
from quorum_lib import lonely

from harness import barrier  # isort: skip (lib.py finds it)

# The real controller, and afterwards something bad if it was the chosen node.
WRAPPER = """#!/bin/bash
[[ $2 = */{node}.properties ]] || exec {bin}/craft-controller "$@"
trap 'kill $!' TERM
setpriv --pdeathsig KILL {bin}/craft-controller "$@" &
wait; wait
{afterwards}
"""
PROGRAM = """
from contextlib import suppress
from lib import Cluster, case, main

@case
def inner():
    cluster = Cluster(controllers=1, brokers=0, controller={settings})
    cluster.start()
    added = cluster.add("controller", 3002, "added")
    added.format("--no-initial-controllers")
    added.start()
    added.wait_for_line("listening")
    {body}
{runner}
"""
LEAK = "ERROR: LeakSanitizer"


def run_test(node: str = "none", afterwards: str = "", body: str = "",
             runner: str = "main(own_clusters=True)", settings: tuple[str, ...] = (),
             status: int = 1) -> str:
    """The output of a test with two controllers, `controller-1` and `added`."""
    programs = Path(fresh_dir("bin"))
    for name in "craft", "craft-broker":
        (programs / name).symlink_to(f"{BIN}/{name}")
    wrapper = programs / "craft-controller"
    wrapper.write_text(WRAPPER.format(node=node, bin=BIN, afterwards=afterwards))
    wrapper.chmod(0o755)
    run = subprocess.run(
        [sys.executable, "-c", PROGRAM.format(body=body, runner=runner, settings=settings)],
        cwd=Path(__file__).parent, capture_output=True, text=True, timeout=120,
        env={**os.environ, "CRAFT_BIN": str(programs), "CRAFT_TEST_DIR": fresh_dir("inner")})
    assert run.returncode == status, run.stdout + run.stderr
    return run.stdout


@case
def clean_ends_pass() -> None:
    assert "1 passed" in run_test("controller-1", body="added.kill()", status=0)


@case
def a_node_can_be_stopped_as_soon_as_it_is_started() -> None:
    node = lonely("early").add("controller", 1, "alone")
    node.format("--standalone")
    node.start()
    node.stop()
    assert "stopped code=0" in node.log()


@case
def a_sanitizer_line_of_any_node_fails() -> None:
    for node, line in ("controller-1", "WARNING: ThreadSanitizer: data race"), ("added", LEAK):
        output = run_test(node, f"echo {line}")
        assert f"{node}.log: {line}" in output and "1 failed" in output, output


@case
def the_exit_status_of_any_node_counts() -> None:
    for node, body in ("controller-1", "cluster.stop()"), ("added", ""):
        assert f"{node}.log: exit status 1" in run_test(node, "exit 1", body)
    assert "exit status -9" in run_test(body="cluster.must('kill')")


@case
def a_test_cannot_miss_the_check() -> None:
    swallowed = run_test("added", "exit 1", "with suppress(AssertionError): added.stop()")
    assert "exit status 1" in swallowed and "1 failed" in swallowed, swallowed
    assert LEAK in run_test("added", f"echo {LEAK}", runner="inner()")


@case
def a_setting_of_the_other_role_fails() -> None:
    assert "has no effect on a controller" in run_test(settings=("log.retention.ms=1",))


@case
def roles_have_their_own_settings() -> None:
    cluster = Cluster(controllers=1, brokers=1, broker=["num.partitions=2"],
                      overrides=["delete.topic.enable=false", "log.retention.ms=-1"])
    cluster.start()
    lines = {"num.partitions=2", "log.retention.ms=-1", "delete.topic.enable=false"}
    controller, broker = (lines & set(Path(cluster.node(node).properties).read_text().split())
                          for node in ("controller-1", "broker-1"))
    assert controller == {"delete.topic.enable=false"} and broker == lines - controller


@case
def settle_waits_for_a_broker_that_is_behind() -> None:
    cluster = Cluster(controllers=1, brokers=2)
    cluster.start()
    cluster.pause("broker-2")
    cluster.settle()  # without the paused one
    cluster.resume("broker-2")

    with cluster.connect(cluster.port("broker-1")) as broker:
        end = barrier.high_watermark(broker)
    offsets = iter([end + 1000, end - 1, end + 1000, end + 1000])  # two rounds of both brokers
    with patch.object(barrier, "applied_end", side_effect=offsets):
        cluster.settle()
    assert not list(offsets)

    # A broker that has applied everything is at the high watermark, and never beyond it.
    with cluster.connect(cluster.port("broker-2")) as broker:
        cluster.settle()
        assert end <= barrier.applied_end(broker) <= barrier.high_watermark(broker)


@case
def a_cold_start_excuses_dropped_records_only_with_kafkas_refusal() -> None:
    def failed(during: list[int], afterwards: list[int]) -> list[int]:
        writer = Writer(Mock(bootstrap="", login={}), "t", 1)
        with writer.cold_start():
            for code in during:
                writer.done(KafkaError(code), None, 0)
        for code in afterwards:
            writer.done(KafkaError(code), None, 0)
        return [error.code() for _, error in writer.failed]
    refused, dropped = KafkaError.INVALID_REPLICATION_FACTOR, KafkaError._DESTROY
    other = KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert failed([dropped, refused, dropped], []) == []
    assert failed([dropped], []) == [dropped]
    assert failed([refused, other], []) == [other]
    assert failed([refused], [dropped, refused]) == [dropped, refused]


main(own_clusters=True)
