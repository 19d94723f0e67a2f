#!/usr/bin/python3
"""One broker's syncs are slow, but too short for a failover. jepsen/shim delays them."""
import json
import os
import re
import struct
import sys
from pathlib import Path

from lib import (BIN, DIR, ROOT, Cluster, case, http_get, main, new_topic, require_free_space,
                 wait_for)
from load import Writer

sys.path.append(os.path.join(ROOT, "jepsen"))
from nemesis import preload  # noqa: E402

TIMEOUT_S = 120
SYNC_MS = 200


@case
def the_log_the_console_and_doctor_name_the_disk() -> None:
    faults = Path(DIR, "faults")
    faults.write_bytes(bytes(preload.SIZE))
    cluster = Cluster(controllers=1, broker=["craft.journal.bytes=1048576"])
    cluster.options.append("--console")
    cluster.wrapper = ["env", f"LD_PRELOAD={os.path.realpath(BIN)}/../jepsen/faults.so",
                       f"JEPSEN_FAULTS={faults}", "ASAN_OPTIONS=verify_asan_link_order=0"]
    cluster.start("broker-3")
    cluster.wrapper = ()
    cluster.start()
    writer = Writer(cluster, new_topic(cluster, "slow", 3), 3, rate=20)
    writer.start()
    offset, kind = preload.FIELDS["sync_delay_ms"]
    with faults.open("r+b") as file:
        os.pwrite(file.fileno(), struct.pack(kind, SYNC_MS), offset)

    def is_named(rows: list[dict[str, object]]) -> bool:
        return any(row["nodes"] == [3] and "stop the broker" in str(row["advice"]) and
                   re.fullmatch(r"a slow disk: a sync takes \d{3} ms", str(row["finding"]))
                   for row in rows)
    cluster.node("broker-3").wait_for_line("disk: syncs stay slow")
    wait_for(lambda: is_named(json.loads(
        http_get(cluster.node("broker-1"), "/console/health")[1])["findings"]), TIMEOUT_S,
        "the console's finding")
    wait_for(lambda: is_named(json.loads(cluster.craft(
        "doctor", "-b", cluster.bootstrap, "--format", "json", timeout=TIMEOUT_S)[1])), TIMEOUT_S,
        "the finding of doctor")
    writer.stopping.set()
    writer.join()
    assert not writer.failed, writer.failed


require_free_space()
main(own_clusters=True)
