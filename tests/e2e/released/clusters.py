"""Unpacks a stored cluster, and compares what is found in it with what was written."""
import glob
import os
from typing import Any

from lib import Cluster
from released import PORT_BASE, contents, unpack

NEW_GROUPS = "share.version=2", "streams.version=1"


# What a cluster has that never heard of the feature; others have 0.
UNSAID_LEVELS = {"feature craft.metadata.encoding": 1}


def compare(found: dict[str, Any], wanted: dict[str, Any]) -> None:
    """A feature that the release did not know is at the level that says nothing new."""
    found = {what: value for what, value in found.items()
             if what in wanted or not what.startswith("feature ") or
             value != UNSAID_LEVELS.get(what, 0)}
    differing = [f"{what}: {found.get(what)}, not {wanted.get(what)}"
                 for what in sorted({*found, *wanted}) if found.get(what) != wanted.get(what)]
    assert not differing, "\n    ".join([f"{len(differing)} of {len(wanted)} differ:", *differing])


def stored(commit: str, name: str) -> Cluster:
    cluster = Cluster(f"{commit}-{name}", overrides=contents.settings(commit), port_base=PORT_BASE,
                      log_dirs=contents.log_dirs(commit))
    unpack(commit, name, cluster.dir)
    for journal in glob.glob(f"{cluster.dir}/*/.journal"):
        # As after a power cut: only the journal has the last batch.
        for segment in glob.glob(f"{os.path.dirname(journal)}/{contents.JOURNALED}-0/*.log"):
            os.truncate(segment, max(os.path.getsize(segment) - 50, 0))
    return cluster
