#!/usr/bin/python3
"""Makes the stored clusters anew, with the programs of a commit that it builds for that.

    tests/e2e/released/make.py [COMMIT]       (the last release)
"""
import glob
import json
import os
import shutil
import subprocess
import sys
from typing import Any

from builds import RELEASES, bin_of, build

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
        assert glob.glob(f"{copy}/{node}/__cluster_metadata-0/*[1-9]-*.checkpoint"), \
            f"{node} has no snapshot"
    conf = os.path.join(copy, "cluster.conf")
    with open(conf, encoding="utf-8") as file:
        lines = [line for line in file if not line.startswith(("bin=", "override="))]
    with open(conf, "w", encoding="utf-8") as file:
        file.writelines(lines)


def main() -> None:
    commit = sys.argv[1] if len(sys.argv) > 1 else RELEASES[-1]
    if not build(commit):
        sys.exit(f"{commit} is not in the history of this clone")
    os.environ["CRAFT_BIN"] = bin_of(commit)
    os.environ["CRAFT_TEST_DIR"] = PLACE
    sys.path.insert(0, os.path.dirname(HERE))
    from lib import Cluster, enter_own_network  # it looks at the environment
    from released import PORT_BASE, contents, pack
    enter_own_network()
    cluster = Cluster("cluster", overrides=[*contents.settings(commit), *OVERRIDES],
                      port_base=PORT_BASE)
    if commit == "aac41f76":
        cluster.options.append("--tiered")
    cluster.start()
    contents.fill(cluster, commit)
    seen = {"clean": contents.observe(cluster)}
    cluster.stop()
    keep(cluster, "clean")
    cluster.start()
    contents.fill_more(cluster)
    seen["killed"] = contents.observe(cluster)
    cluster.kill()
    keep(cluster, "killed")
    pack(commit, PLACE, list(seen))
    with open(f"{HERE}/{commit}.json", "w", encoding="utf-8") as file:
        json.dump({"commit": commit, **seen}, file, indent=1)
        file.write("\n")
    shutil.rmtree(PLACE)


if __name__ == "__main__":
    main()
