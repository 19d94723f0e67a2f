#!/usr/bin/python3
"""The advice of craft doctor about mirrors works when it is pasted; see test_advice.py."""
from collections.abc import Callable

from advice import await_finding, follow, night_case
from lib import Error, case, main, require_free_space, unique, wait_for
from mirrors import EARLIEST, MARGIN, Mirror, Site
from txn import producer_of

require_free_space()
OLD = Site("old", {"log.cleaner.backoff.ms": 100})
NEW = Site("new", {"craft.topic.rule.max.partitions": 2})


class Dashed(Mirror):
    """A mirror whose name, and so its topics' names, begin with a dash."""

    def __init__(self, source: Site, here: Site, name: str | None = None) -> None:
        super().__init__(source, here, name or unique("-m"))

    def run(self, verb: str, *words: str, status: int = 0) -> str:
        return self.here.craft("mirror", verb, *words, "--", self.name, status=status)


def is_copied(mirror: Mirror, topic: str) -> Callable[[], bool]:
    """Whether the copy has what the source has then, and still what it has now."""
    before = mirror.here.read(topic)

    def check() -> bool:
        mirror.await_checkpoint()
        after = mirror.here.read(topic).items()
        assert mirror.source.read(topic).items() <= after
        return before.items() <= after
    return check


def overtake(mirror: Mirror, topic: str) -> None:
    mirror.run("pause")
    mirror.source.append(topic, 5)
    assert mirror.source.delete_records(topic, mirror.source.append(topic, 5)) == Error.NONE
    mirror.run("resume")


@case
def an_overtaken_copy_goes_on_without_a_recopy() -> None:
    with Dashed(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start("--own-retention")
        overtake(mirror, topic)
        follow(NEW.bootstrap, "mirror_failed", is_copied(mirror, topic), steps=2)
        follow(NEW.bootstrap, "mirror_skipped", is_copied(mirror, topic))


@night_case
def a_copy_that_has_missed_a_compaction_is_copied_again() -> None:
    with Dashed(OLD, NEW) as mirror:
        topic = mirror.topic(records=1, cleanup_policy="compact", delete_retention_ms=3000,
                             segment_ms=100, min_cleanable_dirty_ratio=0)
        mirror.start()
        mirror.run("pause")
        OLD.craft("produce", "--input", "json", "--", topic, typed='{"key": "key"}')

        def has_forgotten_the_key() -> bool:
            OLD.craft("produce", "--key", "other", "--", topic, typed="value")
            return min(OLD.read(topic)) > 1
        wait_for(has_forgotten_the_key, 60, "the removal of the tombstone")
        mirror.run("resume")
        assert "delete.retention.ms" in mirror.await_failure(topic)
        follow(NEW.bootstrap, "mirror_failed", lambda: min(NEW.read(topic)) > 1, steps=2,
               then=mirror.await_checkpoint)


@night_case
def a_topic_that_was_created_again_is_copied_again() -> None:
    with Dashed(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        OLD.delete_topics(topic)
        mirror.await_failure(topic)
        mirror.topic(records=3)
        follow(NEW.bootstrap, "mirror_failed", is_copied(mirror, topic), loses=True)


@case
def a_group_that_has_consumed_here_by_mistake_is_copied_again() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic(records=0)
        OLD.append(topic, 10, age_ms=3_600_000)
        OLD.commit("billing", topic, 8)
        mirror.start()
        NEW.commit("billing", topic, 2)
        assert "no longer mirrored" in await_finding(NEW.bootstrap, "group_idle")["advice"]
        follow(NEW.bootstrap, "group_idle", is_copied(mirror, topic))
        assert NEW.committed("billing") == {0: 8}


def keep_a_tail(mirror: Mirror, back: Mirror) -> str:
    topic = mirror.topic()
    mirror.start()
    mirror.run("failover")
    OLD.append(topic, 2)
    NEW.append(topic, 2)
    back.run("reverse", "--source", NEW.bootstrap)
    back.await_checkpoint()
    return topic


@case
def a_kept_tail_is_given_up() -> None:
    with Dashed(OLD, NEW) as mirror, Dashed(NEW, OLD, mirror.name) as back:
        topic = keep_a_tail(mirror, back)
        assert NEW.delete_records(topic, 11 + MARGIN) == Error.NONE
        follow(OLD.bootstrap, "mirror_keeps_tail", lambda: 10 in OLD.read(topic), loses=True,
               then=lambda: OLD.await_offset(topic, EARLIEST, 11 + MARGIN))


@case
def a_tail_in_the_way_needs_no_recopy() -> None:
    with Dashed(OLD, NEW) as mirror, Dashed(NEW, OLD, mirror.name) as back:
        topic = keep_a_tail(mirror, back)
        overtake(back, topic)
        assert "cannot be kept" in back.await_failure(topic)
        follow(OLD.bootstrap, "mirror_failed", is_copied(back, topic), steps=3, loses=True,
               then=lambda: OLD.await_offset(topic, EARLIEST, NEW.offset(topic, EARLIEST)))


@case
def a_topic_that_cannot_be_created_is_excluded() -> None:
    with Dashed(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start("--exclude-topics", ".*-private")
        wide = f"{mirror.name}-wide"
        OLD.call("CreateTopics", 7, timeoutMs=60000, Topics=[
            {"Name": wide, "NumPartitions": 3, "ReplicationFactor": 1}])
        follow(NEW.bootstrap, "mirror_omits_topics", lambda: mirror.is_equal(topic),
               values={"REGEX": "'.*-wide'"})
        assert mirror.describe()["Options"]["ExcludedTopics"] == ".*-wide,.*-private"


@night_case
def a_slow_first_copy_is_shown() -> None:
    with Dashed(OLD, NEW) as mirror:
        mirror.topic("small")
        mirror.start("--throttle", "1000")
        mirror.run("pause")
        topic = mirror.topic("large", records=0)
        for _ in range(8):
            OLD.append(topic, value=bytes(900_000))
        mirror.run("resume")

        def lift_throttle() -> None:
            mirror.run("alter", "--throttle", "0")
        follow(NEW.bootstrap, "mirror_incomplete", lambda: mirror.is_equal(topic),
               then=lift_throttle)


@night_case
def mirrors_that_stand_still_for_a_minute_go_on() -> None:
    with Dashed(OLD, NEW) as paused, Dashed(OLD, NEW) as lost, Dashed(OLD, NEW) as stuck:
        intact = {}
        for mirror in paused, lost, stuck:
            topic = mirror.topic()
            mirror.start()
            intact[mirror] = is_copied(mirror, topic)
        paused.run("pause")
        producer = producer_of(OLD, "open", 600000)
        producer.begin_transaction()
        producer.produce(f"{stuck.name}-t", b"open")
        producer.produce(f"{lost.name}-t", b"open")
        assert producer.flush(60) == 0
        stuck.run("promote", "--wait", "0", status=1)
        for kind in "mirror_paused", "mirror_behind", "mirror_promotion_stuck":
            await_finding(NEW.bootstrap, kind)
        follow(NEW.bootstrap, "mirror_paused", intact[paused])
        follow(NEW.bootstrap, "mirror_promotion_stuck", lambda: stuck.is_equal(f"{stuck.name}-t"))
        follow(NEW.bootstrap, "mirror_behind", intact[lost], target=lost.name,
               then=lambda: producer.commit_transaction(60))


with OLD, NEW:
    main(own_clusters=True)
