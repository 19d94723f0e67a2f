#!/usr/bin/python3
"""What a mirror copies, and how it stops and is reversed."""
from confluent_kafka import Consumer

from lib import IS_FULL, Error, case, free_port, main, unique, wait_for
from mirrors import DEADLINE_S, EARLIEST, LATEST, MARGIN, Mirror, Site, columns
from probes import errors
from queues import Queue
from released.builds import bin_of
from released.cases import case_with_last_release
from txn import producer_of, write

HOUR_MS = 3_600_000
OLD = Site("old", {"message.max.bytes": 2_000_000})
NEW = Site("new", {"authorizer.class.name": None, "craft.topic.rule.max.partitions": 2})


@case
def create_is_refused_with_the_cause() -> None:
    with Mirror(OLD, NEW) as mirror:
        assert "no topic that matches" in mirror.create(status=1)
        topic = mirror.topic()
        for address, cause in ((f"127.0.0.1:{free_port()}", "refused"), ("127.0.0.1", "HOST:PORT"),
                               (NEW.bootstrap, "own id"), (OLD.address, "SASL")):
            assert cause in mirror.create(address=address, status=1), address
        NEW.create_topic(topic)
        assert f"{topic} exists here" in mirror.create(status=1)
        NEW.delete_topics(topic)
        OLD.allow("shop", ("READ", "TOPIC", topic))
        assert "no authorizer" in mirror.create(status=1)
        report = mirror.create("--no-acls", "--dry-run")
        assert topic in report and "groups none" in " ".join(report.split())
        prefixed = f"PLAINTEXT://{OLD.bootstrap}, SASL_SSL://{OLD.bootstrap}"
        assert mirror.create("--no-acls", "--dry-run", address=prefixed) == report
        assert "no mirror" in mirror.run("status", status=1)


@case
def create_lists_the_groups_in_order() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic, groups = mirror.topic(), [f"{mirror.name}-{number}" for number in range(9)]
        for group in reversed(groups):
            OLD.commit(group, topic, 1)
        report = mirror.report("create", "--source", OLD.bootstrap, "--topics", topic, "--dry-run")
        assert report["groups"] == groups, report


@case
def patterns_are_lists_and_slips_are_refused() -> None:
    with Mirror(OLD, NEW) as mirror:
        pii, pay, rest = (mirror.topic(name) for name in ("pii", "pay", "rest"))
        for group in "g1", "g2", "g3":
            OLD.commit(group, rest, 1)
        assert "quotes" in mirror.create("--exclude-topics", f"'{pii}'", "--dry-run", status=1)
        assert "spaces" in mirror.create("--groups", "g1 | g2", status=1)
        mirror.create("--exclude-topics", f"{pii}, {pay}", "--groups", "g1", "--groups", "g2")
        status = mirror.report("status", "--wait", str(DEADLINE_S))
        assert columns(status["topics"], "topic") == [(rest,)]
        assert [NEW.committed(group) for group in ("g1", "g2", "g3")] == [{0: 1}, {0: 1}, {}]
        assert "no topic's name" in mirror.run("alter", "--exclude-topics", "a;b", status=1)


@case
def topics_partitions_settings_and_deletions_follow() -> None:
    with Mirror(OLD, NEW) as mirror:
        first = mirror.topic(unclean_leader_election_enable="true")
        mirror.start()
        assert NEW.settings_of(first)["max.message.bytes"] == "2000000"
        assert NEW.settings_of(first)["unclean.leader.election.enable"] == "false"
        second = mirror.topic("second")
        assert OLD.grow(first, 2) == OLD.delete_records(first, 4) == Error.NONE
        OLD.append(first, 3, partition=1)
        OLD.configure(first, retention_ms=HOUR_MS)
        status = mirror.report("status", "--wait", str(DEADLINE_S))
        assert columns(status["topics"], "topic", "partitions", "inCheckpoint") == [
            (second, 1, True), (first, 2, True)]
        assert NEW.settings_of(first)["retention.ms"] == str(HOUR_MS)
        NEW.await_offset(first, EARLIEST, 4)
        assert mirror.is_equal(first) and mirror.is_equal(first, 1) and mirror.is_equal(second)


@case
def only_large_appends_have_low_priority() -> None:
    here = Site("yielding")
    with here, Mirror(OLD, here) as mirror:
        topic = mirror.topic()
        mirror.start()
        here.create_topic("local")
        here.append("local", value=bytes(600_000))
        assert "craft-mirrored" not in {name for name, _ in here.threads()}
        OLD.append(topic, value=bytes(1_500_000))
        here.await_offset(topic, LATEST, 11)
        assert here.yields_in("craft-mirrored")


@case
def nothing_local_takes_an_offset() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        assert NEW.is_read_only(topic)
        assert NEW.delete_records(topic, 1) == NEW.grow(topic, 2) == Error.POLICY_VIOLATION

        def init() -> tuple[int, int] | None:
            NEW.call("FindCoordinator", 3, Key="local", KeyType=1)
            got = NEW.call("InitProducerId", 2, TransactionalId="local", TransactionTimeoutMs=60000)
            return None if got["ErrorCode"] else (got["ProducerId"], got["ProducerEpoch"])
        id, epoch = wait_for(init, DEADLINE_S, "a producer id")
        NEW.call("AddPartitionsToTxn", 3, V3AndBelowTransactionalId="local",
                 V3AndBelowProducerId=id, V3AndBelowProducerEpoch=epoch,
                 V3AndBelowTopics=[{"Name": topic, "Partitions": [0]}])
        assert NEW.call("EndTxn", 3, TransactionalId="local", ProducerId=id, ProducerEpoch=epoch,
                        Committed=True)["ErrorCode"] == 0
        wait_for(init, DEADLINE_S, "the transaction's end")
        assert NEW.end_offset(topic) == OLD.append(topic) == 10
        NEW.await_offset(topic, LATEST, 11)
        assert mirror.is_equal(topic)


@case
def retention_waits_for_the_stop_which_reports_it() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic, local = mirror.topic(records=0), unique("local")
        OLD.append(topic, 10, age_ms=2 * HOUR_MS)
        mirror.start()
        mirror.run("pause")
        NEW.configure(topic, retention_ms=HOUR_MS)
        NEW.create_topic(local)
        NEW.append(local, age_ms=2 * HOUR_MS)
        NEW.configure(local, retention_ms=HOUR_MS)
        NEW.await_offset(local, EARLIEST, 1)
        report = mirror.report("failover", "--dry-run")
        assert columns(report["retention"], "topic", "olderOffsets") == [(topic, 10)]
        assert mirror.is_equal(topic)
        assert mirror.report("failover")["retention"] == report["retention"]
        wait_for(lambda: NEW.offset(topic, EARLIEST) >= 10, DEADLINE_S, "retention")
        assert NEW.append(topic) == 10 + MARGIN


@case
def an_overtaken_partition_fails_until_it_is_copied_again() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start("--own-retention")
        mirror.run("pause")
        OLD.append(topic, 5)
        assert OLD.delete_records(topic, OLD.append(topic, 5)) == Error.NONE
        assert "paused" in mirror.run("status", "--wait", "0", status=1)
        mirror.run("resume")
        assert "deleted records that were not copied" in mirror.await_failure(topic)
        assert "--accept-loss" in mirror.run("failover", status=1)
        assert "has failed" in mirror.run("promote", status=1) and not OLD.is_read_only(topic)
        mirror.run("recopy", topic, "--dry-run")
        assert list(NEW.read(topic)) == list(range(10))
        mirror.run("recopy", topic)
        mirror.await_checkpoint()
        assert mirror.is_equal(topic)


@case
def groups_are_rewound_and_in_range_after_a_failover() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        assert OLD.grow(topic, 2) == OLD.delete_records(topic, 3) == Error.NONE
        OLD.append(topic, partition=1)
        OLD.commit("rewound", topic, 8, CommittedLeaderEpoch=7, CommittedMetadata="note")
        OLD.commit("behind", topic, 1)
        OLD.commit("ahead", topic, 500)
        mirror.start()
        assert columns(NEW.offsets_of("rewound"), "CommittedOffset", "CommittedLeaderEpoch",
                       "Metadata") == [(8, -1, "note")]
        OLD.commit("rewound", topic, 5)
        mirror.await_checkpoint()
        NEW.await_offset(topic, EARLIEST, 3)
        mirror.run("failover")
        for group, offset in ("rewound", 5), ("behind", 3), ("ahead", 10):
            assert NEW.committed(group) == {0: offset, 1: 0}, group


@case
def a_group_that_has_consumed_on_both_sides_needs_a_choice() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        OLD.commit("running", topic, 2)
        OLD.commit("ended", topic, 4)
        mirror.start()
        trial = Consumer({"bootstrap.servers": NEW.bootstrap, "group.id": "running",
                          "enable.auto.commit": False})
        try:
            trial.subscribe([topic])
            trial.commit(trial.poll(DEADLINE_S), asynchronous=False)
            OLD.commit("running", topic, 7)
            mirror.await_checkpoint()
            NEW.commit("ended", topic, 9)
            mirror.await_checkpoint()
            assert NEW.committed("ended") == {0: 9}
            mirror.await_checkpoint()
            assert mirror.report("status")["contestedGroups"] == ["ended", "running"]
            refusal = mirror.run("failover", "--reset-groups", "running", status=1)
            assert "running has members" in refusal and "ended has consumed" in refusal
            report = mirror.report("failover", "--keep-groups", "running",
                                   "--reset-groups", "ended")
            assert columns(report["resets"], "group", "offset") == [("ended", 4)], report
        finally:
            trial.close()
        assert (NEW.committed("running"), NEW.committed("ended")) == ({0: 3}, {0: 4})


@case
def a_reset_without_the_offsets_of_the_source_needs_consent() -> None:
    """They are only in the coordinator's memory, and a paused mirror takes no checkpoint."""
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        OLD.commit("forgotten", topic, 8)
        mirror.start()
        NEW.commit("forgotten", topic, 9)
        mirror.await_checkpoint()
        mirror.run("pause")
        reset = "failover", "--reset-groups", "forgotten"
        mirror.run(*reset, "--dry-run")
        NEW.restart({})
        for refusal in mirror.run(*reset, status=1), mirror.run(*reset, "--dry-run", status=1):
            assert f"group forgotten is reset to the log start of {topic}" in refusal, refusal
        assert NEW.committed("forgotten") == {0: 9}
        mirror.run("failover", "--keep-groups", "forgotten", "--dry-run")
        report = mirror.report(*reset, "--accept-loss")
        assert columns(report["resets"], "group", "topic", "offset") == [("forgotten", topic, 0)]


@case
def a_commit_here_wins_over_one_that_the_mirror_has_planned() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        NEW.commit("racing", topic, 9)
        status = mirror.describe()
        planned = {"TopicId": status["Topics"][0]["TopicId"], "Offset": 1, "IsMirrored": True}
        response = NEW.call("SyncMirror", 0, MirrorId=status["MirrorId"], Version=status["Version"],
                            CoordinatorEpoch=2**31 - 1,
                            Commits=[{"GroupId": "racing", "Offsets": [planned]}])
        assert response["ErrorCode"] == Error.UNSTABLE_OFFSET_COMMIT, response
        assert NEW.committed("racing") == {0: 9}


@case
def what_the_source_deletes_of_its_groups_is_deleted_here() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic, other = mirror.topic(), mirror.topic("other")
        gone, halved, moved, excluded = map(unique, ("gone", "halved", "moved", "excluded"))
        successor, ended, narrowed = (Queue(OLD.connect, topic) for _ in range(3))
        for group in gone, halved, moved, excluded, successor.group:
            OLD.commit(group, topic, 4)
        for group in halved, moved:
            OLD.commit(group, other, 5)
        ended.register()
        narrowed.register()
        narrowed.topic = other
        narrowed.register()
        mirror.start()
        NEW.commit(moved, other, 6)
        prepared = Queue(NEW.connect, topic)
        prepared.register(StartOffset=3)
        mirror.run("alter", "--exclude-groups", excluded)
        mirror.await_checkpoint()

        OLD.delete_groups(gone, moved, excluded, successor.group, ended.group)
        assert not errors(OLD.call("OffsetDelete", 0, GroupId=halved,
                                   Topics=[{"Name": topic, "Partitions": [{}]}]))
        assert not errors(OLD.call("DeleteShareGroupOffsets", 0, GroupId=narrowed.group,
                                   Topics=[{"TopicName": topic}]))
        successor.register(StartOffset=7)
        mirror.await_checkpoint()
        mirror.run("promote")
        assert not {gone, ended.group} & NEW.groups()
        for group, offsets in (halved, [5]), (moved, [4, 6]), (excluded, [4]):
            assert sorted(each["CommittedOffset"] for each in NEW.offsets_of(group)) == offsets
        for queue, start in (successor, 7), (prepared, 3), (narrowed, 0):
            [group_offsets] = NEW.call("DescribeShareGroupOffsets", 0, Groups=[
                {"GroupId": queue.group, "Topics": None}])["Groups"]
            assert [(each["TopicName"], each["Partitions"][0]["StartOffset"])
                    for each in group_offsets["Topics"]] == [(queue.topic, start)]


@case
def without_an_authorizer_only_acls_on_its_topics_stop_a_mirror() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        OLD.allow("team", ("READ", "GROUP", "theirs"))
        mirror.await_checkpoint()
        assert "has no authorizer" in mirror.run("failover", "--dry-run")
        mirror.run("alter", "--source", OLD.bootstrap)
        OLD.craft("acl", "remove", "allow", "User:team", "read", "group", "theirs")
        OLD.allow("team", ("READ", "TOPIC", topic))
        mirror.await_text("HeldBackBy", "no authorizer")


@case
def a_failover_lists_the_transactions_after_the_checkpoint() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic(records=0)
        hanging, busy = producer_of(OLD, "hanging"), producer_of(OLD, "busy")
        for producer in hanging, busy:
            producer.list_topics(topic, DEADLINE_S)  # saves a second
        write(busy, topic, ["early"])
        OLD.await_offset(topic, LATEST, 2)
        mirror.start()
        wait_for(lambda: mirror.describe()["Topics"][0]["Partitions"][0]["CheckpointOffset"] == 2,
                 DEADLINE_S, "a checkpoint that began after that transaction")
        hanging.begin_transaction()
        hanging.produce(topic, b"open")
        assert hanging.flush(DEADLINE_S) == 0
        write(busy, topic, ["late"])
        NEW.await_offset(topic, LATEST, 5)
        mirror.await_text("HeldBackBy", "open transaction from offset 2")
        for _ in range(2):  # the second run only reports
            listed = mirror.report("failover")["transactions"]
            assert columns(listed, "outcome", "firstOffset", "lastOffset") == [
                ("aborted", 2, 2), ("committed", 3, 4)]
        NEW.append(topic, value=b"local")
        assert NEW.craft("consume", topic, "--from-beginning", "--until-end",
                         "--read-committed").split() == ["early", "late", "local"]
        hanging.abort_transaction(DEADLINE_S)


@case
def the_lost_tail_is_noticed_not_reused_and_kept_by_a_reverse() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic = mirror.topic()
        mirror.start()
        assert "not stopped" in back.run("reverse", "--source", NEW.bootstrap, status=1)
        ends = mirror.report("failover")["partitions"]
        assert columns(ends, "endOffset", "firstLocalOffset") == [(10, 10 + MARGIN)]
        OLD.append(topic, 4)
        wait_for(lambda: mirror.describe()["LateRecords"] == 4, DEADLINE_S, "the late writes")
        assert columns([mirror.report("status")], "lateRecords", "lag") == [(4, None)]
        assert NEW.fetch(topic, 12)["ErrorCode"] == Error.OFFSET_OUT_OF_RANGE
        assert NEW.append(topic, value=b"after") == 10 + MARGIN
        assert b"after" in NEW.fetch(topic, 12)["Records"]

        back.run("reverse", "--source", NEW.bootstrap, "--dry-run")
        assert not back.exists() and OLD.append(topic) == 14
        tails = back.report("reverse", "--source", NEW.bootstrap)["tails"]
        assert columns(tails, "firstOffset", "lastOffset") == [(10, 14)]
        assert OLD.is_read_only(topic)
        back.await_checkpoint()
        again = back.run("reverse", "--source", NEW.bootstrap, status=1)
        assert "exists already" in again and "never mirrored" not in again, again
        assert back.report("promote")["tails"] == tails
        OLD.append(topic)
        assert list(OLD.read(topic)) == [*range(15), 10 + MARGIN, 11 + MARGIN]


@case
def a_tail_is_deleted_only_when_that_is_accepted() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic, whole = mirror.topic(), mirror.topic("whole")
        mirror.start()
        mirror.run("failover")
        OLD.append(topic, 2)
        for each in topic, whole:
            NEW.append(each, 2)
        back.run("reverse", "--source", NEW.bootstrap)
        back.await_checkpoint()
        for each in topic, whole:
            assert NEW.delete_records(each, 11 + MARGIN) == Error.NONE
        OLD.await_offset(whole, EARLIEST, 11 + MARGIN)
        wait_for(lambda: OLD.offset(topic, EARLIEST) > 0, DEADLINE_S, "the deletion")
        assert list(OLD.read(topic)) == [10, 11, 10 + MARGIN, 11 + MARGIN]
        wait_for(lambda: "records below 12" in back.run("status"), DEADLINE_S, "the report")
        for words in ["promote"], ["failover"], ["alter", "--own-retention"]:
            assert "records below 12 that were never mirrored" in back.run(*words, status=1)
        assert back.run("alter", "--accept-loss").split()[-4:] == [topic, "0", "10", "11"]
        OLD.await_offset(topic, EARLIEST, 11 + MARGIN)
        wait_for(lambda: back.report("status")["tails"] == [], DEADLINE_S, "no tail")


@case
def a_reverse_replaces_only_offsets_from_before_the_move() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic, moved, both = mirror.topic(), unique("moved"), unique("both")
        left = unique("left")
        OLD.commit(moved, topic, 2)
        mirror.start()
        mirror.run("pause")
        OLD.commit(left, topic, 4)
        mirror.run("failover")
        assert not NEW.committed(left)
        OLD.commit(both, topic, 3)
        for group in moved, both:
            NEW.commit(group, topic, 9)
        back.run("reverse", "--source", NEW.bootstrap, "--exclude-groups", moved)
        back.await_checkpoint()
        back.run("pause")
        back.run("alter", "--exclude-groups", "none")
        back.run("resume")
        back.await_checkpoint()
        assert (OLD.committed(moved), OLD.committed(both)) == ({0: 9}, {0: 3})
        assert OLD.committed(left) == {0: 4}
        refusal = back.run("promote", status=1)
        assert both in refusal and moved not in refusal


@case
def a_paused_mirror_is_promoted_by_the_source_and_fails_over_by_its_checkpoint() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic, advanced, rewound = mirror.topic(), unique("advanced"), unique("rewound")
        OLD.commit(advanced, topic, 2)
        OLD.commit(rewound, topic, 10)
        mirror.start("--own-retention")
        mirror.run("pause")
        NEW.configure(topic, retention_ms=1)
        NEW.await_offset(topic, EARLIEST, 10)
        OLD.commit(advanced, topic, 10)
        OLD.commit(rewound, topic, 4)
        for verb, skip in ("failover", (advanced, 2)), ("promote", (rewound, 4)):
            skips = mirror.report(verb, "--accept-loss", "--dry-run")["skips"]
            assert columns(skips, "group", "firstOffset") == [skip], (verb, skips)


@case
def a_reverse_is_refused_if_it_cannot_keep_the_tail() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        long, compacted = mirror.topic("long"), mirror.topic("keys", cleanup_policy="compact")
        purged, short = mirror.topic("purged"), mirror.topic("short")
        mirror.start()
        mirror.run("failover", "--margin", "2")
        OLD.append(long, 3)
        OLD.append(compacted)
        OLD.append(purged)
        OLD.append(short)
        assert NEW.delete_records(purged, NEW.append(purged)) == Error.NONE
        refusal = back.run("reverse", "--source", NEW.bootstrap, status=1)
        assert "offsets 10 to 12" in refusal and "is compacted" in refusal
        assert "log now begins after them" in refusal
        assert f"grow until craft mirror alter {back.name} --accept-loss" in refusal
        assert not back.exists() and OLD.append(long) == 13
        OLD.delete_topics(long, compacted, purged)
        NEW.append(long)
        back.run("reverse", "--source", NEW.bootstrap)
        back.await_checkpoint()
        assert back.is_equal(long) and back.is_equal(compacted)


@case
def a_promotion_freezes_the_source_until_it_is_thawed() -> None:
    with Mirror(OLD, NEW) as mirror:
        topic = mirror.topic()
        mirror.start()
        version = mirror.describe()["Version"]
        mirror.run("alter", "--throttle", "1", "--dry-run")
        assert mirror.report("promote", "--dry-run")["dryRun"]
        assert "Promote it" in mirror.run("delete", status=1)
        assert mirror.describe()["Version"] == version
        OLD.commit("moved", topic, OLD.append(topic, 2))
        mirror.run("promote")
        assert mirror.is_equal(topic) and NEW.committed("moved") == {0: 10}
        assert OLD.is_read_only(topic) and topic in OLD.craft("mirror", "status")
        mirror.run("delete")
        OLD.craft("mirror", "thaw", topic)
        assert NEW.append(topic) == OLD.append(topic) == 12


@case
def a_year_of_abandoned_groups_does_not_block_a_promotion() -> None:
    count, width = 50_000 if IS_FULL else 500, 12
    old, new = Site("aged"), Site("heir")
    with old, new, Mirror(old, new) as mirror:
        topic = mirror.topic()
        assert old.grow(topic, width) == Error.NONE
        old.commit("group-0", topic, 0)
        offsets = [{"Name": topic, "Partitions": [{"PartitionIndex": index, "CommittedOffset": 0}
                                                  for index in range(width)]}]
        with old.connect() as broker:
            for first in range(0, count, 500):
                for number in broker.send_together("OffsetCommit", 8, [
                        {"GroupId": f"group-{n}", "Topics": offsets}
                        for n in range(first, first + 500)]):
                    assert not errors(broker.answer("OffsetCommit", 8, number))
        mirror.start()
        old.commit("group-0", topic, 7)
        mirror.run("promote")
        assert new.committed("group-0")[0] == 7
        assert new.committed(f"group-{count - 1}") == dict.fromkeys(range(width), 0)


@case
def a_change_of_direction_deletes_and_skips_only_what_is_accepted() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic, source = mirror.topic(retention_ms=-1), ("--source", NEW.bootstrap)
        OLD.commit("slow", topic, 2)
        mirror.start("--own-retention", "--throttle", "5000000")
        NEW.configure(topic, retention_ms=1)
        NEW.await_offset(topic, EARLIEST, 10)
        for verb in "promote", "failover":
            assert "slow would skip" in mirror.run(verb, status=1)
        assert topic not in OLD.call("DescribeMirror", 0)["FrozenTopics"]
        skips = mirror.report("promote", "--accept-loss")["skips"]
        assert columns(skips, "group", "firstOffset", "lastOffset") == [("slow", 2, 9)]

        assert "older records" in back.run("reverse", *source, "--source-retention", status=1)
        plan = back.report("reverse", *source, "--source-retention", "--accept-loss", "--dry-run")
        assert columns(plan["deleted"], "firstOffset", "lastOffset") == [(0, 9)]
        assert plan["lessRetention"] == [f"{topic}: retention.ms from -1 to 1"]
        back.run("reverse", *source)
        for _ in range(3):
            back.await_checkpoint()
        assert len(OLD.read(topic)) == 10 and OLD.settings_of(topic)["retention.ms"] == "-1"
        assert back.report("status")["throttle"] == 5000000


@case
def an_idle_group_below_both_log_starts_refuses_no_change_of_direction() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic = mirror.topic()
        OLD.commit("dormant", topic, 2)
        OLD.commit("deleted", topic, 2)
        mirror.start()
        OLD.call("DeleteGroups", 2, GroupsNames=["deleted"])
        mirror.await_checkpoint()
        assert OLD.delete_records(topic, 6) == Error.NONE
        NEW.await_offset(topic, EARLIEST, 6)
        OLD.stop()
        try:
            NEW.restart({})  # the new coordinator has never read the source
            mirror.run("failover")
        finally:
            OLD.start()
        assert len(OLD.read(topic)) == 4 and OLD.committed("dormant") == {0: 2}
        back.run("reverse", "--source", NEW.bootstrap)
        back.run("promote")
        assert NEW.committed("dormant") == OLD.committed("dormant") == {0: 6}


@case
def a_share_group_gets_only_its_unfinished_records_after_a_move() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        queue = Queue(OLD.connect, mirror.topic(records=100))
        queue.register()
        mirror.start()
        queue.finish_all_but(10, 50, until=99)
        OLD.append(queue.topic)
        mirror.run("promote")
        queue.move_to(NEW.connect)
        assert queue.finish_all_but(50, until=100) == [10, 50, 100]
        NEW.append(queue.topic)
        back.run("reverse", "--source", NEW.bootstrap)
        back.await_checkpoint()
        back.run("failover")
        queue.move_to(OLD.connect)
        assert queue.finish_all_but(until=101) == [50, 101]


@case_with_last_release
def a_share_group_keeps_its_finished_records_beside_a_site_of(commit: str) -> None:
    old = Site("released-queue")
    old.command = [f"{bin_of(commit)}/craft-broker", "--config", old.properties]
    with old, Mirror(old, NEW) as mirror, Mirror(NEW, old, mirror.name) as back:
        queue = Queue(old.connect, mirror.topic())
        queue.register()
        queue.finish_all_but(3, until=9)
        mirror.start()
        mirror.run("promote")
        queue.move_to(NEW.connect)
        NEW.append(queue.topic)
        assert queue.finish_all_but(3, until=10) == [3, 10]
        back.run("reverse", "--source", NEW.bootstrap)
        back.run("promote")
        queue.move_to(old.connect)
        assert queue.finish_all_but(until=3) == [3]


@case_with_last_release
def a_drill_is_checked_on_a_primary_of(commit: str) -> None:
    old = Site("released")
    old.command = [f"{bin_of(commit)}/craft-broker", "--config", old.properties]
    with old, Mirror(old, NEW) as mirror, Mirror(NEW, old, mirror.name) as back:
        topic = mirror.topic()
        mirror.start()
        mirror.run("promote")
        NEW.append(topic)
        back.run("reverse", "--source", NEW.bootstrap)
        back.run("promote")
        mirror.run("reverse", "--source", old.bootstrap)
        assert mirror.is_equal(topic)


@case
def expired_records_refuse_no_reverse_and_the_gap_is_not_counted_as_old() -> None:
    with Mirror(OLD, NEW) as mirror, Mirror(NEW, OLD, mirror.name) as back:
        topic = mirror.topic(records=0, retention_ms=-1)
        OLD.append(topic, 10, age_ms=2 * HOUR_MS)
        OLD.append(topic)  # keeps the segment
        OLD.configure(topic, retention_ms=HOUR_MS)
        mirror.start()
        mirror.run("failover")
        NEW.append(topic)
        assert NEW.delete_records(topic, 10) == Error.NONE
        assert back.report("reverse", "--source", NEW.bootstrap)["deleted"] == []
        back.await_checkpoint()
        assert NEW.delete_records(topic, 11) == Error.NONE
        OLD.await_offset(topic, EARLIEST, 11)
        assert back.report("failover", "--dry-run")["retention"] == []


@case
def create_tries_each_topic_and_says_what_is_less_durable() -> None:
    with Mirror(OLD, NEW) as mirror:
        durable = mirror.topic("durable", 0, flush_messages=1, min_insync_replicas=2)
        wide = [mirror.topic(f"wide{number}", 0) for number in range(2)]
        for topic in wide:
            assert OLD.grow(topic, 3) == Error.NONE
        for refusal in mirror.create("--dry-run", status=1), mirror.create(status=1):
            assert all(f"{topic} cannot be copied" in refusal for topic in wide), refusal
        OLD.delete_topics(*wide)
        difference = f"{durable}: min.insync.replicas is 2 at the source, and 1 here"
        assert difference in mirror.create()
        mirror.await_checkpoint()
        assert NEW.settings_of(durable)["flush.messages"] == "1"
        assert difference in mirror.report("promote", "--dry-run")["differences"]


with OLD, NEW:
    main(own_clusters=True)
