"""Upgrades in two steps, and back: nodes of this release beside nodes that support lower levels of
features (the setting craft.features.max makes one of this build), then the level is raised."""
import os
import re
import subprocess

from confluent_kafka.admin import NewTopic

from lib import BIN, admin, case, free_port, main, produce_all, read_all, unique, wait_for
from quorum_lib import lonely

NEWEST = 33
ELR = "eligible.leader.replicas.version"
SHARE, STREAMS = "share.version", "streams.version"
ENCODING, REMOTE = "craft.metadata.encoding", "craft.remote.version"
MIRROR, DEFAULTS = "craft.mirror.version", "craft.defaults.version"
OLD = f"metadata.version=24,group.version=0,transaction.version=0,{ELR}=0,{SHARE}=0,{STREAMS}=0"


def set_release(cluster, features_max):
    """What nodes that are started from now on support; "": all that this build does."""
    cluster.options[-1] = f"craft.features.max={features_max}"


def restart_as(cluster, node, features_max):
    cluster.stop(node)
    set_release(cluster, features_max)
    cluster.start(node)
    cluster.wait_until_whole()


def asked(cluster, node):
    kind = "--bootstrap-server" if node.startswith("broker") else "--bootstrap-controller"
    return [kind, cluster.address(node)]


def describe(cluster, node):
    rows = cluster.craft_json("feature", "describe", *asked(cluster, node))
    return {row["feature"]: row for row in rows}


def change(cluster, *words, status=0):
    code, out, err = cluster.craft("feature", *words, "--bootstrap-server", cluster.bootstrap,
                                   timeout=30)
    assert code == status, f"craft feature {' '.join(words)}: exit {code}: {out}{err}"
    cluster.settle()
    return out if status == 0 else err


def use(cluster):
    """Metadata are written and read, records too."""
    name = unique("upgrade")
    client = admin(cluster)
    for future in client.create_topics([NewTopic(name, 1, 2)]).values():
        future.result(20)
    cluster.settle()
    produce_all(cluster, name, [{"value": b"v"}])
    assert len(read_all(cluster, name)) == 1


def expect_stop(cluster, node, wanted):
    """The node is started and ends by itself, with a line that says why."""
    log = cluster.refuses(node)
    lines = [line for line in log.splitlines() if " ERROR " in line]
    assert any(re.search(wanted, line) for line in lines) and "stopped code=1" in log, log
    return lines


@case
def an_old_cluster_begins_at_its_own_level(cluster):
    for node in ("broker-1", "controller-1"):
        version = describe(cluster, node)["metadata.version"]
        assert (version["supportedMax"], version["finalized"]) == (24, 24), version
        assert version["finalizedName"] == "4.0-IV2", version
        assert "group.version" not in describe(cluster, node) or \
            describe(cluster, node)["group.version"]["finalized"] == 0
    err = change(cluster, "upgrade", f"metadata.version={NEWEST}", status=1)
    assert "supports versions 7-24" in err, err
    use(cluster)


@case
def nodes_are_upgraded_one_by_one(cluster):
    order = [*cluster.controllers, *cluster.brokers]
    for done, node in enumerate(order):
        restart_as(cluster, node, "")
        version = describe(cluster, node)["metadata.version"]
        assert (version["supportedMax"], version["finalized"]) == (NEWEST, 24), version
        if done in (1, 3):
            use(cluster)
        if done + 1 < len(order):
            err = change(cluster, "upgrade", f"metadata.version={NEWEST}", status=1)
            assert re.search(r"(Broker|Controller) \d+ (does not support version 33|supports)",
                             err), err


@case
def then_the_level_is_raised(cluster):
    change(cluster, "upgrade", "metadata.version=24x", status=2)
    change(cluster, "upgrade", status=2)
    out = change(cluster, "upgrade", "metadata.version=4.4", "--dry-run")
    assert "it could be at level 33" in out, out
    assert describe(cluster, "broker-1")["metadata.version"]["finalized"] == 24
    change(cluster, "upgrade", "--latest")
    for node in cluster.nodes:
        wait_for(lambda: (describe(cluster, node)["metadata.version"]["finalized"],
                          describe(cluster, node)["group.version"]["finalized"]) == (NEWEST, 1), 20,
                 f"{node} knows the new levels")
    assert "highest level already" in change(cluster, "upgrade", "--latest")
    use(cluster)


@case
def old_nodes_stop_at_the_new_level(cluster):
    for node in ("broker-3", "controller-2"):
        cluster.stop(node)
        set_release(cluster, OLD)
        lines = expect_stop(cluster, node,
                            r"level \d+ of the feature [\w.]+version, but this release supports")
        assert len(lines) == 2, lines  # why, and that it stops
        use(cluster)
        set_release(cluster, "")
        cluster.start(node)
        cluster.wait_until_whole()


@case
def and_back(cluster):
    err = change(cluster, "downgrade", "metadata.version=16", status=1)
    assert "needs metadata.version 21" in err, err
    change(cluster, "upgrade", "metadata.version=24", status=1)
    change(cluster, "downgrade", "metadata.version=24", "--unsafe", status=1)
    change(cluster, "downgrade", "metadata.version=24", "group.version=0", "transaction.version=0",
           f"{ELR}=0", f"{SHARE}=0", f"{STREAMS}=0")
    for node in cluster.nodes:
        log_dir = os.path.join(cluster.dir, node, "__cluster_metadata-0")
        wait_for(lambda: any(re.match(r"0*[1-9]\d*-\d+\.checkpoint$", name)
                             for name in os.listdir(log_dir)), 20,
                 f"{node} has a snapshot that an older release can begin with")
    for node in ("broker-3", "controller-2", "controller-1"):
        restart_as(cluster, node, OLD)
        version = describe(cluster, node)["metadata.version"]
        assert (version["supportedMax"], version["finalized"]) == (24, 24), version
    use(cluster)


@case
def a_cluster_begins_at_the_levels_it_was_formatted_with(cluster):
    alone = lonely("levels").add("controller", 1, "alone")
    for words, said in {
            ("--release-version", "4.5-IV0"): "metadata.version can be 7 (3.3-IV3) to 33 (4.4-IV2)",
            ("--feature", "future.version=1"): "does not have the feature future.version",
            ("--feature", "kraft.version=0"): "is for static voters",
            ("--release-version", "3.8"): "need metadata.version 21"}.items():
        err = alone.format("--standalone", *words, status=1)
        assert said in err, err
    alone.format("--standalone", "--release-version", "3.9", "--feature", "kraft.version=1")
    alone.start()

    def levels():
        rows = cluster.craft_json("feature", "describe", "--bootstrap-controller", alone.address)
        return {row["feature"]: row["finalized"] for row in rows}
    wait_for(lambda: levels() == {"metadata.version": 21, "group.version": 0,
                                  "transaction.version": 0, ELR: 0, "kraft.version": 1,
                                  SHARE: 0, STREAMS: 0, ENCODING: 1, REMOTE: 0, MIRROR: 0,
                                  DEFAULTS: 2}, 20,
             "the levels of 3.9")
    status, _, err = cluster.craft("feature", "upgrade", "--latest",
                                   "--bootstrap-controller", alone.address)
    assert status == 0, err
    assert levels() == {"metadata.version": NEWEST, "group.version": 1,
                        "transaction.version": 2, ELR: 1, "kraft.version": 1,
                        SHARE: 2, STREAMS: 1, ENCODING: 1, REMOTE: 0, MIRROR: 0, DEFAULTS: 2}


def kafka_features(*words):
    run = subprocess.run([f"{BIN}/kafka-features", *words], capture_output=True, text=True,
                         timeout=60)
    assert run.returncode == 0, f"kafka-features {' '.join(words)}: {run.stdout}{run.stderr}"
    return run.stdout


def mapping(release):
    """The levels of a release, as the tool knows them without a server."""
    lines = kafka_features("version-mapping", "--release-version", release).splitlines()
    return {name: int(level) for name, level in
            (re.match(r"([\w.]+)=(\d+)", line).groups() for line in lines)}


@case
def every_release_is_reached_by_its_name(cluster):
    port = free_port()
    alone = lonely("releases").add("controller", 1, "alone", port,
                                   controller_quorum_voters=f"1@127.0.0.1:{port}",
                                   controller_quorum_bootstrap_servers="")
    alone.format("--release-version", "3.3")
    alone.start()
    asked = ["--bootstrap-controller", alone.address]

    def levels():
        rows = cluster.craft_json("feature", "describe", *asked)
        return {row["feature"]: row["finalized"] for row in rows
                if row["feature"] not in (ENCODING, REMOTE, MIRROR, DEFAULTS)}
    wait_for(lambda: levels()["metadata.version"] == 7, 20, "the level of 3.3")
    for release in ("3.4", "3.5", "3.6", "3.7", "3.8", "3.9", "4.0", "4.1", "4.2", "4.3",
                    "4.4"):
        out = kafka_features(*asked, "upgrade", "--release-version", release)
        assert "metadata.version was upgraded to" in out, out
        assert levels() == mapping(release), release
    assert levels()["metadata.version"] == NEWEST
    assert f"FinalizedVersionLevel: {mapping('4.4')['group.version']}" in \
        kafka_features(*asked, "describe")


main(needs_nodes=True, overrides=[f"craft.features.max={OLD}"])
