#!/usr/bin/python3
"""Mirrors with a bad source, restarts, tiers and queues. These cases wait for real timers."""
import json
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from lib import Cluster, Error, case, fresh_dir, main, produce_all, read_all, unique, wait_for
from mirrors import DEADLINE_S, EARLIEST, LATEST, MARGIN, Mirror, Site, columns
from queues import Queue
from recorded import pass_on, serve
from relay import edited
from wire import APIS

EARLIEST_LOCAL = -4


class Proxy:
    """In front of a listener of its own. `change` gets the bytes of each response, and `edits`
    the fields, by the name of the API."""

    def __init__(self, site: Site) -> None:
        self.change: Callable[[bytes], bytes] = bytes
        self.edits: dict[str, Callable[[Any], None]] = {}
        self.listener = serve(0, self.respond)
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.behind = site.listen("PROXIED", "PLAINTEXT", self.address)

    def respond(self, request: bytes, key: str) -> bytes:
        response = pass_on(self.behind, request)
        api, version = map(int, key.split("/"))
        for name, edit in self.edits.items():
            if APIS[name].key == api:
                response = edited(response, name, version, edit)
        return self.change(response)

    @contextmanager
    def editing(self, **edits: Callable[[Any], None]) -> Iterator[None]:
        self.edits = edits
        try:
            yield
        finally:
            self.edits = {}


OLD = Site("old")
PROXY = Proxy(OLD)
NEW = Site("new", {
    "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 500,
    "remote.log.storage.system.enable": "true", "craft.remote.directory": fresh_dir("objects"),
    "craft.remote.max.lag.ms": 1500, "remote.log.manager.task.interval.ms": 200})


@case
def damaged_bytes_fail_only_their_topic_until_a_resume() -> None:
    with Mirror(OLD, NEW) as mirror:
        bad, good = mirror.topic("bad"), mirror.topic("good")
        mirror.start(address=PROXY.address)
        PROXY.change = lambda response: response.replace(b"fragile", b"damaged")
        OLD.append(bad, value=b"fragile")
        NEW.await_offset(good, LATEST, OLD.append(good) + 1)
        assert "damaged batch" in mirror.await_failure(bad)
        OLD.append(good)
        mirror.await_checkpoint(without=bad)
        assert mirror.is_equal(good) and list(NEW.read(bad)) == list(range(10))
        PROXY.change = bytes
        mirror.run("resume")
        mirror.await_checkpoint()
        assert mirror.is_equal(bad)


@case
def a_hanging_source_has_no_known_lag_and_delays_nothing_else() -> None:
    released = threading.Event()

    def hang(response: bytes) -> bytes:
        released.wait()
        return response
    with Mirror(OLD, NEW) as hanging, Mirror(OLD, NEW) as other:
        stuck, moving = hanging.topic(), other.topic()
        hanging.start(address=PROXY.address)
        other.start()
        PROXY.change = hang
        try:
            OLD.append(stuck)
            OLD.append(moving)
            other.await_checkpoint()
            assert other.is_equal(moving)
            wait_for(lambda: hanging.describe()["Lag"] == -1, DEADLINE_S, "an unknown lag")
            hanging.await_text("HeldBackBy", "has not responded")
            hanging.run("failover")
            assert NEW.append(stuck) == 10 + MARGIN
        finally:
            released.set()


@case
def a_stale_leader_epoch_in_old_metadata_stops_nothing() -> None:
    """Kafka 2.1 to 2.3 return one after a reassignment."""
    def offer_old_metadata(response: Any) -> None:
        [api] = (api for api in response["ApiKeys"] if api["ApiKey"] == APIS["Metadata"].key)
        api["MaxVersion"] = 7

    def forget_epochs(response: Any) -> None:
        for each in response["Topics"]:
            for partition in each["Partitions"]:
                partition["LeaderEpoch"] = 0
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        OLD.restart({})
        OLD.await_offset(topic, LATEST, 10)
        OLD.offsets_of("any")
        with PROXY.editing(ApiVersions=offer_old_metadata, Metadata=forget_epochs):
            mirror.start(address=PROXY.address)
        assert mirror.is_equal(topic)


@case
def a_broker_is_followed_to_a_new_address_while_the_old_one_responds() -> None:
    has_fetched = threading.Event()

    def respond(request: bytes, key: str) -> bytes:
        if key.startswith(f"{APIS['Fetch'].key}/"):
            has_fetched.set()
        return PROXY.respond(request, key)
    with serve(0, respond) as listener, Mirror(OLD, NEW) as mirror:
        topic, port = mirror.topic(), listener.getsockname()[1]
        mirror.start(address=PROXY.address)
        with PROXY.editing(Metadata=lambda response: response["Brokers"][0].update(Port=port)):
            assert has_fetched.wait(DEADLINE_S), "no fetch at the new address"
            NEW.await_offset(topic, LATEST, OLD.append(topic) + 1)


@case
def create_waits_while_the_source_loads_its_groups() -> None:
    def loading(times: int) -> Callable[[Any], None]:
        errors = iter([Error.COORDINATOR_LOAD_IN_PROGRESS] * times)
        return lambda response: response.update(ErrorCode=next(errors, Error.NONE))

    with Mirror(OLD, NEW) as mirror:
        OLD.commit("slow", mirror.topic(), 4)
        with PROXY.editing(ListGroups=loading(1000)):
            assert "COORDINATOR_LOAD_IN_PROGRESS" in mirror.create(
                "--timeout", "1", address=PROXY.address, status=1)
        with PROXY.editing(ListGroups=loading(1), OffsetFetch=loading(1)):
            mirror.start(address=PROXY.address)


@case
def a_group_that_cannot_be_read_keeps_its_offsets_and_the_checkpoint_waits() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        OLD.commit("loading", topic, 4)
        mirror.start(address=PROXY.address)
        with PROXY.editing(OffsetFetch=lambda response: response.update(
                Topics=[], ErrorCode=Error.COORDINATOR_LOAD_IN_PROGRESS)):
            mirror.await_text("HeldBackBy", "COORDINATOR_LOAD_IN_PROGRESS")
            OLD.commit("loading", topic, 8)
            mirror.run("failover")
        assert NEW.committed("loading") == {0: 4}


@case
def a_source_that_returns_with_other_records_fails_the_partition() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic = mirror.topic()
        OLD.stop()
        shutil.copytree(OLD.data, f"{OLD.data}.copy")
        OLD.start()
        OLD.await_offset(topic, LATEST, 10)
        OLD.append(topic, value=b"lost")
        OLD.offsets_of("any")
        mirror.start()
        OLD.stop()
        wait_for(lambda: mirror.report("status")["lag"] is None, DEADLINE_S, "an unknown lag")
        mirror.run("pause")
        shutil.rmtree(OLD.data)
        Path(f"{OLD.data}.copy").rename(OLD.data)
        OLD.start()
        OLD.await_offset(topic, LATEST, 10)
        OLD.append(topic, 2, value=b"other")
        mirror.run("resume")
        assert "other records" in mirror.await_failure(topic)
        report = mirror.report("failover", "--accept-loss")
        assert columns(report["partitions"], "endOffset", "inCheckpoint") == [(11, False)]
        assert NEW.read(topic)[10][1] == b"lost"
        for words in ["--dry-run"], ["--accept-loss"]:
            refusal = back.run("reverse", "--source", NEW.bootstrap, *words, status=1)
            assert f"{topic}-0 would fail: the source has other records" in refusal
        assert not back.exists()


@case
def the_copy_of_a_deleted_topic_stays() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        OLD.delete_topics(topic)
        assert "deleted or created again" in mirror.await_failure(topic)
        assert "does not show" in mirror.run("recopy", topic, status=1)
        mirror.topic(records=20)
        mirror.run("alter", "--exclude-topics", topic)
        assert "would not be copied again" in mirror.run("recopy", topic, status=1)
        mirror.run("alter", "--exclude-topics", "__.*")
        assert len(NEW.read(topic)) == 10
        mirror.run("recopy", topic)
        mirror.await_checkpoint()
        assert mirror.is_equal(topic)


@case
def a_topic_that_is_excluded_and_deleted_leaves_the_mirror() -> None:
    with Mirror(OLD, NEW) as mirror:
        kept, dropped = mirror.topic(), mirror.topic("dropped")
        mirror.start()
        mirror.run("alter", "--exclude-topics", dropped)
        mirror.await_checkpoint()
        NEW.delete_topics(dropped)
        mirror.await_checkpoint(without=dropped)
        assert columns(mirror.report("failover")["partitions"], "topic") == [(kept,)]


@case
def records_that_the_source_deleted_first_are_reported() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        mirror.run("pause")
        OLD.append(topic, 5)
        assert OLD.delete_records(topic, OLD.append(topic)) == Error.NONE
        mirror.run("resume")
        wait_for(lambda: "records below 15" in mirror.run("status"), DEADLINE_S, "the report")
        mirror.await_checkpoint()
        assert mirror.is_equal(topic)
        mirror.run("resume")
        assert "records below" not in mirror.run("status")


@case
def own_retention_keeps_more_or_less_than_the_source() -> None:
    with Mirror(OLD, NEW) as mirror:
        more, less = mirror.topic("more"), mirror.topic("less")
        mirror.start("--own-retention")
        NEW.configure(less, retention_ms=1)
        NEW.await_offset(less, EARLIEST, 10)
        mirror.run("pause")
        OLD.append(less)
        OLD.append(more, 5)
        assert OLD.delete_records(more, OLD.append(more)) == Error.NONE
        mirror.run("resume")
        assert "resume --accept-loss" in mirror.await_failure(more)
        mirror.run("resume", "--accept-loss")
        mirror.await_checkpoint()
        assert list(NEW.read(more)) == [*range(10), 15]
        NEW.await_offset(less, EARLIEST, 11)


@case
def a_throttle_limits_the_rate() -> None:
    rate, seconds = 50_000, 6
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        for _ in range(10 * seconds):
            OLD.append(topic, value=bytes(rate // 10))
        began = time.monotonic()
        mirror.start("--throttle", str(rate))
        assert time.monotonic() - began > seconds - 2  # it may begin with a burst
        assert mirror.is_equal(topic)


@case
def a_promotion_waits_for_consumers_and_can_be_given_up() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        consumer = Consumer({"bootstrap.servers": OLD.bootstrap, "group.id": "active",
                             "auto.offset.reset": "earliest"})
        try:
            consumer.subscribe([topic])
            consumer.commit(consumer.poll(DEADLINE_S), asynchronous=False)
            mirror.start()
            assert "active has members" in mirror.run("promote", "--dry-run")
            mirror.run("promote", "--wait", "0", status=1)
            wait_for(lambda: OLD.is_read_only(topic), DEADLINE_S, "the freeze")
            mirror.run("resume")
            wait_for(lambda: not OLD.is_read_only(topic), DEADLINE_S, "the thaw")
            mirror.run("promote", "--allow-active-groups")
        finally:
            consumer.close()
        assert mirror.is_equal(topic) and NEW.committed("active") == {0: 1}


@case
def the_gap_survives_restarts_and_the_scrub() -> None:
    with Mirror(OLD, NEW) as mirror:
        topics = [mirror.topic(), mirror.topic("rolling", segment_ms=1), mirror.topic("empty", 0)]
        mirror.start()
        mirror.run("failover")
        for written, end in enumerate((NEW.kill, NEW.kill, NEW.stop)):
            end()
            NEW.start()
            for topic in topics:
                copied = list(OLD.read(topic))
                first = len(copied) + MARGIN
                assert list(NEW.read(topic)) == [*copied, *range(first, first + written)]
                assert NEW.append(topic) == first + written
                NEW.craft("log", "scrub", topic)
        reader = Consumer({"bootstrap.servers": NEW.bootstrap, "group.id": "reader"})
        try:
            reader.assign([TopicPartition(topic, 0, 12) for topic in topics])  # in the lost tail
            offsets = sorted(each.offset() - MARGIN for each in reader.consume(9, DEADLINE_S))
        finally:
            reader.close()
        assert offsets == [0, 1, 2, 10, 10, 11, 11, 12, 12]


@case
def a_failover_works_right_after_its_coordinator_has_died() -> None:
    standby = Cluster("standby", 1, 3, ["offsets.topic.num.partitions=3"])
    standby.start()

    def run(verb: str, *words: str) -> Any:
        status, out, err = standby.craft("mirror", verb, "dr", *words, "--format", "json",
                                         "-b", standby.bootstrap, timeout=2 * DEADLINE_S)
        assert status == 0, err
        return json.loads(out)
    topic = unique("wide")
    OLD.create_topic(topic)
    assert OLD.grow(topic, 3) == Error.NONE
    for partition in range(3):
        OLD.append(topic, partition=partition)
    run("create", "--source", OLD.bootstrap, "--topics", topic, "--checkpoint-interval-ms", "200")
    standby.kill(f"broker-{run('status', '--wait', str(DEADLINE_S))['coordinator']}")
    assert columns(run("failover")["partitions"], "endOffset", "inCheckpoint") == [(1, True)] * 3
    produce_all(standby, topic, [{"value": b"new", "partition": each} for each in range(3)])
    standby.start()
    standby.wait_until_whole()
    logs = read_all(standby, topic).values()
    assert [[each.offset() for each in log] for log in logs] == [[0, 1 + MARGIN]] * 3


@case
def a_share_group_goes_on_across_the_gap() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        queue = Queue(OLD.connect, topic, share_auto_offset_reset="earliest")

        def take(site: Site, count: int) -> list[int]:
            return sorted(map(int, site.craft("consume", topic, "--queue", queue.group, "--print",
                                              "%o\n", "--max-messages", str(count)).split()))
        assert take(OLD, 10) == list(range(10))
        queue.wait_for_start(10)
        OLD.append(topic, 2)
        mirror.start()
        mirror.run("failover")
        NEW.append(topic)
        assert take(NEW, 3) == [10, 11, 12 + MARGIN]
        NEW.append(topic)
        assert take(NEW, 1) == [13 + MARGIN]


@case
def a_share_group_that_has_consumed_here_needs_a_choice() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic(records=2)
        kept, reset = (Queue(OLD.connect, topic, share_auto_offset_reset="earliest")
                       for _ in range(2))

        def take(site: Site, queue: Queue) -> list[int]:
            return sorted(map(int, site.craft("consume", topic, "--queue", queue.group, "--print",
                                              "%o\n", "--max-messages", "2").split()))
        for queue in kept, reset:
            assert take(OLD, queue) == [0, 1]
            queue.wait_for_start(2)
        OLD.append(topic, 2)
        mirror.start()
        assert take(NEW, kept) == take(NEW, reset) == [2, 3]
        NEW.restart({})
        OLD.append(topic, 2)
        mirror.await_checkpoint()
        assert f"{kept.group} has consumed" in mirror.run("promote", status=1)
        mirror.run("promote", "--keep-groups", kept.group, "--reset-groups", reset.group)
        assert (take(NEW, kept), take(NEW, reset)) == ([4, 5], [2, 3])


@case
def a_tiered_copy_is_read_across_the_gap() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        NEW.configure(topic, remote_storage_enable="true", local_retention_ms=1)
        NEW.await_offset(topic, EARLIEST_LOCAL, 10)
        NEW.restart({})
        OLD.append(topic, 2)
        mirror.await_checkpoint()
        assert OLD.delete_records(topic, 3) == Error.NONE
        NEW.await_offset(topic, EARLIEST, 3)
        NEW.await_offset(topic, EARLIEST_LOCAL, 12)
        assert mirror.is_equal(topic)
        mirror.run("failover")
        NEW.await_offset(topic, EARLIEST_LOCAL, NEW.append(topic) + 1)
        assert list(NEW.read(topic)) == [*range(3, 12), 12 + MARGIN]
        NEW.craft("archive", "verify")


@case
def tiers_are_taken_over_and_values_out_of_range_are_repaired() -> None:
    theirs = {"remote.storage.enable": "true", "local.retention.ms": "7200000",
              "delete.retention.ms": "-1"}  # Redpanda's default

    def report_settings(response: Any) -> None:
        for setting in response["Results"][0]["Configs"]:
            setting["Value"] = theirs.get(setting["Name"], setting["Value"])
    with Mirror(OLD, NEW) as mirror, PROXY.editing(DescribeConfigs=report_settings):
        topic = mirror.topic()
        mirror.start(address=PROXY.address)
        expected = theirs | {"delete.retention.ms": str(2**63 - 1)}
        assert NEW.settings_of(topic).items() >= expected.items()
        OLD.configure(topic, retention_ms=3600000)
        mirror.await_checkpoint()
        assert NEW.settings_of(topic)["local.retention.ms"] == "3600000"


@case
def mirrored_offsets_expire_only_from_the_stop_on() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic, local = mirror.topic(), unique("local")
        OLD.commit("idle", topic, 4)
        mirror.start()
        mirror.run("pause")  # or the next checkpoint would commit them again
        NEW.create_topic(local)
        NEW.commit(local, local, 0)
        NEW.restart({})
        wait_for(lambda: not NEW.committed(local), 60 + DEADLINE_S, "a younger offset expires")
        assert NEW.committed("idle") == {0: 4}
        began = time.monotonic()
        mirror.run("failover")
        mirror.run("delete")
        assert NEW.committed("idle") == {0: 4}
        wait_for(lambda: not NEW.committed("idle"), 60 + DEADLINE_S, "the copied offset expires")
        assert time.monotonic() - began >= 60


with OLD, NEW:
    main(own_clusters=True)
