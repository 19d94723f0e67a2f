#!/usr/bin/python3
"""Makes the stored clusters anew, with the programs of a commit that it builds for that.

    tests/e2e/released/make.py [COMMIT]       (the last release)
    tests/e2e/released/make.py COMMIT bucket
    tests/e2e/released/make.py COMMIT sites
    tests/e2e/released/make.py COMMIT losses
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import time
from typing import Any

from builds import LAST, bin_of, build

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(HERE)))
PLACE = os.path.join(ROOT, "build/released/stored")
# Snapshots of the metadata after little, and few partitions of what groups commit.
OVERRIDES = ("metadata.log.max.record.bytes.between.snapshots=8000",
             "offsets.topic.num.partitions=4")


def keep(cluster: Any, name: str) -> None:
    """A copy of the stopped cluster's directory, without logs and paths of this machine."""
    copy = os.path.join(PLACE, name)
    shutil.rmtree(copy, ignore_errors=True)
    subprocess.run(["cp", "-r", "--sparse=always", cluster.dir, copy], check=True)
    for node in cluster.nodes:
        for suffix in (".log", ".pid", ".properties"):
            if os.path.exists(os.path.join(copy, node + suffix)):
                os.remove(os.path.join(copy, node + suffix))
    conf = os.path.join(copy, "cluster.conf")
    with open(conf, encoding="utf-8") as file:
        lines = [line for line in file if not line.startswith(("bin=", "override="))]
    with open(conf, "w", encoding="utf-8") as file:
        file.writelines(lines)


def store(name: str, folders: list[str], seen: dict[str, Any]) -> None:
    from released import pack
    pack(name, PLACE, folders)
    with open(f"{HERE}/{name}.json", "w", encoding="utf-8") as file:
        json.dump(seen, file, indent=1)
        file.write("\n")
    shutil.rmtree(PLACE)


def make_bucket(commit: str) -> None:
    import tiers
    from lib import wait_for
    from released import bucket, contents
    from wire import Connection
    cluster = tiers.TieredCluster(store=tiers.new_store("bucket"), overrides=bucket.OVERRIDES,
                                  controllers=1, brokers=1)
    cluster.start()
    bucket.fill(cluster)
    seen = bucket.observe(cluster)
    contents.craft(cluster, "topic", "delete", "deleted")
    now_ms = time.time() * 1000
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        wait_for(lambda: connection.call("DescribeArchives", 0)["CopiedUpToMs"] > now_ms, 60,
                 "a backup has everything")
    cluster.kill()
    store(f"{commit}-bucket", ["bucket"], seen)


def make_sites(commit: str) -> None:
    from released import sites
    clusters = sites.clusters()
    for cluster in clusters.values():
        cluster.start()
    seen = sites.fill(**clusters)
    for name, cluster in clusters.items():
        cluster.stop()
        keep(cluster, f"stored-{name}")
    store(f"{commit}-sites", [f"stored-{name}" for name in clusters], seen)


def make_losses(commit: str) -> None:
    from released import losses
    cluster = losses.new_cluster()
    cluster.start()
    seen = losses.fill(cluster)
    cluster.stop()
    keep(cluster, "stopped")
    store(f"{commit}-losses", ["stopped"], seen)


def main() -> None:
    commit = sys.argv[1] if len(sys.argv) > 1 else LAST
    if not build(commit):
        sys.exit(f"{commit} is not in the history of this clone")
    os.environ["CRAFT_BIN"] = bin_of(commit)
    os.environ["CRAFT_TEST_DIR"] = PLACE
    sys.path.insert(0, os.path.dirname(HERE))
    from lib import Cluster, enter_own_network  # it looks at the environment
    from released import PORT_BASE, contents
    enter_own_network()
    if sys.argv[2:]:
        {"bucket": make_bucket, "sites": make_sites, "losses": make_losses}[sys.argv[2]](commit)
        return
    cluster = Cluster("cluster", overrides=[*contents.settings(commit), *OVERRIDES],
                      port_base=PORT_BASE, log_dirs=contents.log_dirs(commit))
    if contents.is_since(commit, "aac41f76"):
        cluster.options.append("--tiered")
    cluster.start()
    contents.fill(cluster, commit)
    seen = {"clean": contents.observe(cluster)}
    cluster.stop()
    for node in cluster.nodes:
        assert glob.glob(f"{cluster.dir}/{node}/__cluster_metadata-0/*[1-9]-*.checkpoint"), \
            f"{node} has no snapshot"
    keep(cluster, "clean")
    cluster.start()
    contents.fill_more(cluster)
    seen["killed"] = contents.observe(cluster)
    cluster.kill()
    keep(cluster, "killed")
    store(commit, list(seen), {"commit": commit, **seen})


if __name__ == "__main__":
    main()
