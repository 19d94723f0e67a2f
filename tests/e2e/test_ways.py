#!/usr/bin/python3
"""Nothing is dropped in silence when a cluster or a topic moves.

For each way, one case stores every row of docs/reference/moves.md, moves, and compares the
metadata. The others remove or change something at the far end, and compare effects. A difference
passes only if that page says "left", or if a command names it."""
from __future__ import annotations

import json
import os
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import old_site
import tiers
from guarded import MODULES
from lib import BIN, DIR, IS_FULL, case, enter_own_network, main, refusal, wait_for
from migration import AUTHORIZER
from mirrors import DEADLINE_S, LATEST, Site, now_ms
from queues import ACCEPT, REJECT, RELEASE, Queue, acquired
from released.builds import bin_of
from released.cases import case_with_last_release
from restore_lib import archive_of, nodes, store_settings
from txn import producer_of, write
from ways import (CLASSES, FATES, GROUP, IGNORED_LINES, Journey, Key, State, alter, call, craft,
                  fill, key_of, state, stored, topic_with)

LETTERS = "dlq.jobs"
WITH_LETTERS = {"errors_deadletterqueue_topic_name": LETTERS, "share_delivery_count_limit": 2}
RETRIED = 6  # one delivery more than the default limit
WEAK: dict[str, Any] = {"unclean_leader_election_enable": "true",
                        "log_flush_interval_messages": 2 * 10**8}


def site(name: str, store: str | None = None, **settings: object) -> Site:
    """Dots are '_' in settings."""
    tiered = {**store_settings(store), "craft.remote.backup.passphrase": "of the backups",
              "craft.remote.delete.delay.ms": 3_600_000} if store else {}
    listeners = "CLIENT:SASL_PLAINTEXT,NODES:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"  # for exports
    return Site(name, {"listener.security.protocol.map": listeners, **tiered,
                       **{key.replace("_", "."): value for key, value in settings.items()}})


# ---- rows ----

def fill_site(here: Site, journey: Journey) -> Queue:
    """Returns the share group that has every setting of a group."""
    here.offsets_of("any")
    journey.faults += [f"cannot be stored: {refusal}" for refusal in fill(here.bootstrap)]
    assert here.call("CreateDelegationToken", 3, MaxLifetimeMs=-1)["ErrorCode"] == 0
    here.settle()
    queue = Queue(here.connect, "plain")
    queue.group = GROUP
    queue.register()
    return queue


def ignore_another_line(here: Site, journey: Journey) -> State:
    """Returns the state of a cluster whose own list must survive the move."""
    if ("cluster", IGNORED_LINES) in CLASSES:
        refusal = alter(here.bootstrap, "cluster", "", IGNORED_LINES, "min.insync.replicas=1")
        journey.expect("a list of ignored lines", refusal, "")
    return settled(here)


def settled(here: Site) -> State:
    here.settle()
    return state(here.bootstrap)


# ---- effects ----

def queue_with_letters(here: Site, topic: str = "jobs") -> Queue:
    here.create_topic(LETTERS)
    here.configure(LETTERS, errors_deadletterqueue_group_enable="true")
    return new_queue(here, topic, **WITH_LETTERS)


def new_queue(here: Site, topic: str, **settings: Any) -> Queue:
    here.create_topic(topic)
    queue = Queue(here.connect, topic, **settings)
    queue.register()
    return queue


def deliveries(here: Site, queue: Queue, verdict: int) -> int:
    """Adds a job, and counts how often a worker gets it that always gives this verdict."""
    job, count = here.append(queue.topic), 0
    with queue.member() as worker:
        def is_finished() -> bool:
            nonlocal count
            for first, last, _ in acquired(worker.fetch()):
                count += first <= job <= last
                worker.acknowledge((first, last, verdict if count < RETRIED else ACCEPT))
            return queue.stored_start() > job
        wait_for(is_finished, DEADLINE_S, f"the end of job {job}")
    return count


def treatment(here: Site, queue: Queue) -> dict[str, int]:
    """What becomes of a rejected, a failing and an aborted job in that cluster."""
    queue.move_to(here.connect)
    letters = here.offset(LETTERS, LATEST)
    deliveries(here, queue, REJECT)
    found = {"letters": here.offset(LETTERS, LATEST) - letters,
             "deliveries": deliveries(here, queue, RELEASE)}
    aborted = here.offset(queue.topic, LATEST)
    write(producer_of(here, "aborts"), queue.topic, ["aborted"], commit=False)
    here.await_offset(queue.topic, LATEST, aborted + 2)
    last = here.append(queue.topic)
    found["aborted jobs"] = int(aborted in queue.finish_all_but(until=last))
    queue.wait_for_start(last + 1)
    return found


def reads(here: Site, user: str, topic: str) -> bool:
    """Whether the user that add_reader() has made gets records."""
    connection = here.scram(user, "a password")
    if connection is None:
        return False
    with connection:
        response = connection.call("Fetch", 12, Topics=[
            {"Topic": topic, "Partitions": [{"PartitionMaxBytes": 1000}]}])
    return bool(response["Responses"][0]["Partitions"][0]["ErrorCode"] == 0)


def add_reader(here: Site, user: str, topic: str) -> None:
    craft(here.bootstrap, "user", "add", user)
    here.craft("acl", "add", "allow", f"User:{user}", "read", "topic", topic)


def withdraw_access(here: Site, topic: str) -> None:
    here.craft("acl", "remove", "allow", "User:ex-reader", "read", "topic", topic)
    here.craft("user", "remove", "ex-user")


# ---- a mirror ----

def copy(journey: Journey, verb: str, source: Site, here: Site) -> None:
    """Runs `create` or `reverse`, and waits for a checkpoint."""
    journey.run(here.bootstrap, "mirror", verb, "dr", "--source", source.bootstrap,
                "--checkpoint-interval-ms", "200")
    checkpoint(journey, here)


def checkpoint(journey: Journey, here: Site) -> None:
    journey.run(here.bootstrap, "mirror", "status", "dr", "--wait", str(DEADLINE_S))


def promote(journey: Journey, here: Site, verb: str = "promote") -> None:
    journey.run(here.bootstrap, "mirror", verb, "dr")
    here.settle()


@case
def a_mirror_moves_every_row_there_and_back() -> None:
    with site("east", tiers.new_store()) as east, site("west", **WEAK) as west, \
            Journey("mirror") as journey:
        fill_site(east, journey)
        earlier = ignore_another_line(west, journey)
        copy(journey, "create", east, west)
        promote(journey, west, "failover")
        first = state(east.bootstrap)
        journey.compare(first, state(west.bootstrap), earlier)

        removed = key_of("group", GROUP, "share.delivery.count.limit")
        for change in (("topic", "plain", "segment.ms", "1234567"),
                       ("topic", "plain", "flush.ms", "5"),
                       ("topic", topic_with("compression.type"), "compression.type", None),
                       ("group", GROUP, "share.record.lock.duration.ms", "23456"),
                       ("group", GROUP, removed.name, None)):
            assert not alter(west.bootstrap, *change)
        west.craft("user", "add", "ann", typed="a password\n")
        journey.said = ""
        copy(journey, "reverse", west, east)
        promote(journey, east)
        last = state(east.bootstrap)
        # Kafka's API does not show a changed password.
        journey.compare({key: value for key, value in state(west.bootstrap).items()
                         if key.of != "users"}, last, first)
        journey.expect("a removed setting of a group", last.get(removed), None, removed.name)


@case
def queues_and_protections_work_after_a_promotion_and_a_drill() -> None:
    with site("east") as east, site("west") as west, Journey("mirror") as journey:
        queue, plain = queue_with_letters(east), new_queue(east, "plain")
        east.create_topic("kept")
        east.craft("config", "set", "defaults", "craft.topic.rule.protected.pattern=kept")
        west.craft("feature", "downgrade", "craft.defaults.version=1")
        before = treatment(east, queue)
        assert before == {"letters": 1, "deliveries": 2, "aborted jobs": 0}, before
        copy(journey, "create", east, west)
        promote(journey, west)
        after = treatment(west, queue)
        for effect in "letters", "deliveries":
            journey.expect(f"{effect} after the promotion", after[effect], before[effect])
        journey.expect("aborted jobs at a lower level", treatment(west, plain)["aborted jobs"], 0,
                       "share.isolation.level")
        west.delete_topics("kept")
        journey.expect("a protected topic stays", "kept" in west.topics(), True,
                       "craft.topic.rule.protected.pattern")

        west.create_topic("dlq.new")
        west.configure("dlq.new", errors_deadletterqueue_group_enable="true")
        queue.configure(errors_deadletterqueue_topic_name="dlq.new", share_delivery_count_limit=3)
        copy(journey, "reverse", west, east)
        promote(journey, east)
        journey.expect("deliveries after the way back", treatment(east, queue)["deliveries"], 3)
        journey.expect("letters in the new topic", east.offset("dlq.new", LATEST), 2)
        east.craft("config", "set", "defaults", "log.retention.ms=2592000000")
        journey.expect("a changed default after the drill",
                       east.settings_of("plain")["retention.ms"], "2592000000")


@case
def what_was_removed_at_the_far_end_does_not_return() -> None:
    with site("east") as east, site("west") as west, Journey("mirror") as journey:
        for topic in "orders", "dropped":
            east.create_topic(topic)
            east.append(topic)
        for user in "ex-reader", "ex-user":
            add_reader(east, user, "orders")
            craft(west.bootstrap, "user", "add", user)
            assert reads(east, user, "orders")
        copy(journey, "create", east, west)
        promote(journey, west)
        withdraw_access(west, "orders")
        west.delete_topics("dropped")
        journey.said = ""
        copy(journey, "reverse", west, east)
        if not journey.run(east.bootstrap, "mirror", "promote", "dr", may_refuse=True):
            assert journey.names("craft user remove ex-user"), journey.said
            east.craft("user", "remove", "ex-user")
            promote(journey, east)
        journey.expect("a deleted topic is back", "dropped" in east.topics(), False, "dropped")
        copy(journey, "reverse", east, west)
        for here in east, west:
            here.settle()
            for user in "ex-reader", "ex-user":
                journey.expect(f"{user} reads in {os.path.basename(here.dir)}",
                               reads(here, user, "orders"), False)


@case
def a_deleted_group_does_not_stay_in_the_mirror() -> None:
    with site("east") as east, site("west") as west, Journey("mirror") as journey:
        east.create_topic("orders")
        east.append("orders", 10)
        east.commit("again", "orders", 10)
        copy(journey, "create", east, west)
        assert west.committed("again") == {0: 10}
        east.craft("group", "delete", "again")
        promote(journey, west)
        journey.expect("the offsets of a deleted group", west.committed("again"), {})


def group_settings(here: Site, group: str) -> dict[str, str]:
    return {key.name: value for key, value in settled(here).items()
            if key.owner == f"group {group}"}


@case
def group_settings_that_cannot_follow_are_named_and_hold_back_nothing() -> None:
    lock, limit = "share.record.lock.duration.ms", "share.delivery.count.limit"
    with Site("east") as east, site("west", group_share_max_record_lock_duration_ms=40000) as west:
        denied, bounded, local = (
            new_queue(east, topic, share_record_lock_duration_ms=50000,
                      share_delivery_count_limit=3)
            for topic in ("denied", "bounded", "local"))
        east.restart({"super.users": "User:admin;User:node"})
        east.allow("ANONYMOUS", ("ALL", "TOPIC", "*"), ("ALL", "GROUP", "*"),
                   ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        east.deny("ANONYMOUS", ("DESCRIBE_CONFIGS", "GROUP", denied.group))
        west.create_topic("own")
        west.offsets_of(local.group)
        assert west.call("ShareGroupHeartbeat", 1, GroupId=local.group, MemberId="worker",
                         SubscribedTopicNames=["own"])["ErrorCode"] == 0
        west.craft("config", "set", "group", bounded.group, "craft.share.redelivery.backoff.ms=7")
        journey = Journey("mirror")
        copy(journey, "create", east, west)
        checkpoint(journey, west)
        journey.said = ""
        journey.run(west.bootstrap, "mirror", "promote", "dr", "--dry-run", "--keep-groups", ".*")
        for words in ((denied.group, "DESCRIBE_CONFIGS"), ("the cluster", "DESCRIBE_CONFIGS"),
                      (bounded.group, lock), (bounded.group, "backoff.ms is 0 at the source"),
                      (local.group, "consumes here")):
            assert journey.names(*words), (words, journey.said)
        assert group_settings(west, bounded.group) == {
            limit: "3", "craft.share.redelivery.backoff.ms": "7"}
        assert group_settings(west, denied.group) == group_settings(west, local.group) == {}


@case_with_last_release
def a_queue_moves_from_and_back_to_a_site_of(commit: str) -> None:
    old = site("released")
    old.command = [f"{bin_of(commit)}/craft-broker", "--config", old.properties]
    with old, site("west") as west, Journey("mirror") as journey:
        queue = queue_with_letters(old)
        before = treatment(old, queue)
        for verb, source, here in ("create", old, west), ("reverse", west, old):
            copy(journey, verb, source, here)
            promote(journey, here)
            journey.expect(f"a queue after {verb}", treatment(here, queue), before)


def group_settings_move_from_apache_kafka() -> None:
    kafka = site("kafka")
    kafka.kafka = "4.4.0"
    with kafka, site("west") as west, Journey("mirror") as journey:
        kafka.create_topic("jobs")
        kafka.offsets_of("workers")
        wanted = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "3"}
        for name, value in wanted.items():
            assert not alter(kafka.bootstrap, "group", "workers", name, value)
        wait_for(lambda: kafka.call("FindCoordinator", 6, KeyType=2, CoordinatorKeys=[
            "g:" + "B" * 21 + "A:0"])["Coordinators"][0]["ErrorCode"] == 0, DEADLINE_S, "its state")
        assert kafka.call("AlterShareGroupOffsets", 0, GroupId="workers", Topics=[
            {"TopicName": "jobs", "Partitions": [{}]}])["ErrorCode"] == 0
        copy(journey, "create", kafka, west)
        promote(journey, west)
        journey.expect("the settings of a share group", group_settings(west, "workers"), wanted)
        assert journey.names("workers: share.isolation.level is read_uncommitted at the source")


if IS_FULL:
    case(group_settings_move_from_apache_kafka)


# ---- a restore ----

def wait_for_backup(here: Site) -> str:
    """Returns the name of a backup that has all that has happened so far."""
    for _ in range(2):  # the round that ends first may have begun earlier
        since_ms = now_ms()
        wait_for(lambda: here.call("DescribeArchives", 0)["CopiedUpToMs"] > since_ms, DEADLINE_S,
                 "a backup")
    return str(json.loads(here.craft("restore", "--list-backups", "--format", "json"))[0]["backup"])


def tiered_topic(here: Site, name: str) -> None:
    here.create_topic(name)
    here.configure(name, remote_storage_enable="true")
    here.append(name, 10)


def restore(journey: Journey, here: Site, *words: str) -> None:
    wait_for(lambda: any(here.call("DescribeArchives", 0)["ArchiveId"]), DEADLINE_S, "its archive")
    journey.run(here.bootstrap, "restore", *words, "--yes", "--timeout", str(DEADLINE_S))
    here.settle()


def archive_in(found: State) -> str:
    return next(key.name for key in found if key.owner == "ARCHIVE")


@case
def a_restore_moves_every_row() -> None:
    store = tiers.new_store()
    with Journey("restore") as journey:
        with site("primary") as primary, site("old", store) as old:
            primary.create_topic("copied")
            copy(Journey("mirror"), "create", primary, old)
            tiered_topic(old, "deleted")
            wait_for_backup(old)
            old.delete_topics("deleted")
            fill_site(old, journey)
            wait_for_backup(old)
            before = state(old.bootstrap)
        journey.expect("classes without a row", set(FATES) - {key.of for key in before}, set())
        with site("new", store) as new:
            new.craft("feature", "downgrade", "craft.defaults.version=1")
            earlier = ignore_another_line(new, journey)
            restore(journey, new, archive_in(before))
            journey.compare(before, state(new.bootstrap), earlier)
            journey.expect("the restore names the mirror", journey.names("Mirror dr"), True)


@case
def a_restored_topic_has_its_settings_readers_and_denials() -> None:
    with site("old", tiers.new_store()) as here, Journey("restore") as journey:
        tiered_topic(here, "pay.board")
        here.configure("pay.board", max_message_bytes=54321, index_interval_bytes=99, flush_ms=7,
                       leader_replication_throttled_replicas="0:1")
        add_reader(here, "clerk", "pay.*")
        here.deny("clerk", ("READ", "TOPIC", "pay.board"))
        here.commit("reader", "pay.board", 4)
        queue = Queue(here.connect, "pay.board")
        queue.register()
        queue.finish_all_but(until=9)
        queue.wait_for_start(10)
        backup = wait_for_backup(here)
        before = {key: value for key, value in state(here.bootstrap).items()
                  if key.owner == "topic pay.board"}

        restore(journey, here, "--topic", "pay.board", "--backup", backup, "--as", "pay.copy")
        here.await_offset("pay.copy", LATEST, 10)
        journey.expect("a denied user reads the copy", reads(here, "clerk", "pay.copy"), False)
        here.delete_topics("pay.board")
        wait_for(lambda: not here.committed("reader"), DEADLINE_S, "the offsets go with the topic")
        restore(journey, here, "--topic", "pay.board")
        here.await_offset("pay.board", LATEST, 10)
        journey.compare(before, state(here.bootstrap))
        journey.expect("the offsets of a consumer group", here.committed("reader"), {0: 4})
        journey.expect("the start of a share group", queue.stored_start(), 10)


@case
def an_earlier_backup_names_the_access_that_it_brings_back() -> None:
    store = tiers.new_store()
    with site("old", store) as old:
        tiered_topic(old, "orders")
        for user in "ex-reader", "ex-user":
            add_reader(old, user, "orders")
        backup = wait_for_backup(old)
        withdraw_access(old, "orders")
        wait_for_backup(old)
        archive = archive_in(state(old.bootstrap))
    with site("new", store) as new, Journey("restore") as journey:
        restore(journey, new, archive, "--backup", backup)
        new.await_offset("orders", LATEST, 10)
        for user in "ex-reader", "ex-user":
            journey.expect(f"{user} reads", reads(new, user, "orders"), False, user)


@case
def a_passing_state_costs_a_restored_topic_no_replica() -> None:
    store = tiers.new_store()
    three = partial(nodes, store=store, ids=[1, 2, 3], default_replication_factor="3")

    def restore_beside_a_cordon(cluster: Any, topic: str, *words: str) -> None:
        address = cluster.servers[0].address
        craft(address, "config", "set", "broker", "3", "cordoned.log.dirs=*")
        wait_for(lambda: craft(address, "topic", "create", "trial", "--replication-factor", "3",
                               "--validate-only", statuses=(0, 1))[0], DEADLINE_S, "the cordon")
        if journey.run(address, "restore", *words, "--yes", may_refuse=True):
            replicas = wait_for(lambda: cluster.metadata(topic).partitions[0].replicas, DEADLINE_S,
                                "the topic")
            journey.expect(f"the replicas of {topic}", len(replicas), 3)
        else:
            assert journey.names("eplication factor"), journey.said

    with Journey("restore") as journey:
        with three("old") as old:
            archive, address = archive_of(old), old.servers[0].address
            for topic in "deleted", "kept":
                craft(address, "topic", "create", topic, "--config", "remote.storage.enable=true")
                craft(address, "produce", topic)
            since_ms = time.time() * 1000
            wait_for(lambda: call(address, "DescribeArchives", 0)["CopiedUpToMs"] > since_ms,
                     DEADLINE_S, "a backup")
            craft(address, "topic", "delete", "deleted")
            restore_beside_a_cordon(old, "deleted", "--topic", "deleted")
        with three("new") as new:
            archive_of(new)
            restore_beside_a_cordon(new, "kept", archive)


# ---- a downgrade, and an import ----

@case
def a_downgrade_changes_no_queue_unasked() -> None:
    with site("lowered") as here, Journey("downgrade") as journey:
        queues = queue_with_letters(here), new_queue(here, "plain")
        before = [treatment(here, queue) for queue in queues]
        for level in "share.version=1", "craft.defaults.version=1", "craft.defaults.version=0":
            journey.said = ""
            if journey.run(here.bootstrap, "feature", "downgrade", level, may_refuse=True):
                here.settle()
                journey.expect(f"queues at {level}", [treatment(here, q) for q in queues], before)
                here.craft("feature", "upgrade", "--latest")
            else:
                assert any(journey.names(queue.group) for queue in queues), journey.said
        journey.expect("level 0 names the end of syncs", journey.names("syncs"), True)


@case
def a_downgrade_is_refused_if_it_may_not_read_a_queue() -> None:
    with site("unread") as here:
        queue_with_letters(here)
        here.craft("user", "add", "operator", "--mechanism", "SCRAM-SHA-256", typed="secret\n")
        here.allow("operator", ("ALTER", "CLUSTER", "kafka-cluster"))
        config = Path(here.dir, "operator.properties")
        config.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
                          f"sasl.jaas.config={MODULES}.scram.ScramLoginModule required "
                          'username="operator" password="secret";\n')
        assert "DESCRIBE_CONFIGS" in refusal(
            f"{BIN}/craft", "feature", "downgrade", "share.version=1", "-b", here.address,
            "--command-config", str(config), statuses=[1])


@case
def a_downgrade_and_an_import_keep_every_row() -> None:
    with site("kept", tiers.new_store()) as here, Journey("downgrade") as journey:
        fill_site(here, journey)
        before = dict(stored(here.craft("metadata", "export")))
        journey.run(here.bootstrap, "feature", "downgrade", "craft.defaults.version=0", "--unsafe")
        here.settle()
        text = Path(here.dir, "metadata.txt")
        text.write_text(here.craft("metadata", "export"))
        lowered = dict(stored(text.read_text()))
        journey.compare(before, lowered)

        here.stop()
        shutil.rmtree(here.data)
        here.format()
        craft("", "metadata", "import", str(text), "--log-dir", here.data, "--with-archive")
        here.start()
        imported = dict(stored(here.craft("metadata", "export")))
        journey.expect("lost in the import", lowered.items() - imported.items(), set())


# ---- a rollback ----

FIRST = old_site.CONTROLLERS[0]


@contextmanager
def migrated(name: str) -> Iterator[old_site.Site]:
    with old_site.with_passwords(os.path.join(DIR, "zookeeper")) as server, \
            old_site.Site(name, server) as moved:
        for node in moved.nodes:
            with open(moved.settings(node), "a", encoding="utf-8") as file:
                file.write(f"authorizer.class.name={AUTHORIZER}\nsuper.users=User:ANONYMOUS\n")
        for node in old_site.CONTROLLERS:
            moved.copy(node)
        yield moved


def roll_back(journey: Journey, moved: old_site.Site) -> bool:
    moved.stop(*old_site.BROKERS, *old_site.CONTROLLERS)
    files = [word for node in old_site.CONTROLLERS
             for word in ("--controller", moved.settings(node))]
    return journey.run("", "migrate", "rollback", *files, "--brokers-are-stopped", "--state",
                       moved.state(FIRST), may_refuse=True)


def in_zookeeper(moved: old_site.Site, before: State) -> State:
    """Those settings, users, quotas and ACLs of `before` that Apache Kafka would apply."""
    paths = {"cluster": "/config/brokers/<default>", "cluster 1": "/config/brokers/1",
             **{key.owner: f"/config/topics/{key.owner[6:]}" for key in before
                if key.owner.startswith("topic ")}}
    with moved.client() as client:
        configs = {owner: json.loads(client.get(moved.root + path)[0])["config"]
                   for owner, path in paths.items()}
        topics = client.get_children(f"{moved.root}/brokers/topics")
    user = moved.znode("/config/users/ann")["config"]
    [acl] = moved.znode("/kafka-acl/Topic/plain")["acls"]
    present = {Key("users", "USER_SCRAM_CREDENTIAL", "ann"): "SCRAM-SHA-512" in user,
               Key("tuning", "CLIENT_QUOTA", "ann"): user.get("producer_byte_rate") == "1000",
               Key("acls", "ACCESS_CONTROL_ENTRY", acl["principal"]): acl["operation"] == "Read",
               Key("producer ids", "PRODUCER_IDS", ""):
                   int(moved.znode("/latest_producer_id_block")["block_end"]) > 999,
               **{Key("topics", "TOPIC", topic): True for topic in topics}}
    return {key: before[key] for key in before if present.get(key)} | {
        key: configs[key.owner][key.name] for key in before
        if key.name in configs.get(key.owner, {}) and key.of != "rules"}


@case
def a_rollback_moves_every_row_and_lifts_no_denial() -> None:
    denial = "deny", "User:bob", "read", "topic", "old", "--host", "127.0.0.0/8"
    with migrated("rolled-back") as moved, Journey("rollback") as journey:
        address = moved.address(1)
        moved.start(*old_site.CONTROLLERS, *old_site.BROKERS)
        refusals = [refusal for refusal in fill(address) if IGNORED_LINES not in refusal]
        journey.expect("rows that cannot be stored", refusals, [])
        before = {key: value for key, value in stored(craft(address, "metadata", "export")[1])
                  if key.of != "features"}  # raising one ends the way back
        moved.admin("acl", "add", *denial)
        moved.wait_for_log(FIRST, "127.0.0.0/8")
        if roll_back(journey, moved):
            journey.expect("a denial for a network is named", journey.names("127.0.0.0/8"), True)
        else:
            assert journey.names("127.0.0.0/8"), journey.said
            moved.start(*old_site.CONTROLLERS, *old_site.BROKERS)
            moved.admin("acl", "remove", *denial)
            assert roll_back(journey, moved), journey.said
        journey.compare(before, in_zookeeper(moved, before))


enter_own_network()
main(own_clusters=True)
