#!/usr/bin/python3
"""Consume, transform, produce, while every process is killed in turn: each input is once in the
output. It runs one round, or ten minutes with CRAFT_SIZE=full."""
import time
from collections import Counter

from lib import IS_FULL, case, main, new_topic, produce_all, wait_for
from txn import Copier, read_to_end

SECONDS = 600 if IS_FULL else 0
INPUTS_A_FAULT = 500


@case
def each_input_is_once_in_the_output(cluster):
    source = new_topic(cluster, "source", partitions=3)
    target = new_topic(cluster, "target", partitions=3)
    began = time.monotonic()
    written = 0

    def feed():
        nonlocal written
        produce_all(cluster, source, [{"value": str(written + i).encode()}
                                      for i in range(INPUTS_A_FAULT)], **{
                                          "enable.idempotence": True})
        written += INPUTS_A_FAULT

    with Copier(cluster, source, target) as copier:
        feed()
        wait_for(lambda: copier.committed > 0, 60, "the first transaction")
        rounds = 0
        while rounds == 0 or time.monotonic() - began < SECONDS:
            rounds += 1
            for node in cluster.brokers + cluster.controllers:
                cluster.kill(node)
                feed()
                before = copier.committed
                wait_for(lambda before=before: copier.committed > before, 60,
                         f"transactions without {node} (last: {getattr(copier, 'last_error', 0)})")
                cluster.start(node)
                cluster.wait_until_whole()
        wait_for(lambda: len(set(read_to_end(cluster, target))) == written, 90, "the last inputs")
    found = Counter(read_to_end(cluster, target))
    missing = [i for i in range(written) if found[str(i)] == 0]
    twice = [value for value, count in found.items() if count > 1]
    print(f"    {written} inputs, {rounds} rounds, {copier.restarts} restarts of the copier",
          flush=True)
    assert not missing, f"{len(missing)} inputs are missing: {missing[:10]}"
    assert not twice, f"{len(twice)} inputs are there more than once: {twice[:10]}"


main(needs_nodes=True)
