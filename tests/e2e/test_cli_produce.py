#!/usr/bin/python3
"""`craft produce` sizes its batches by the link and by the topic's limit."""
import time
from collections.abc import Callable
from contextlib import closing
from typing import Any

from cli_lib import at, craft, topic_of
from lib import Cluster, case, main
from relay import Front, Request, edited

SMALL = 130 << 10  # a batch of 128 KiB in its request
LINE_BYTES = 500
MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE = 10, 18


class Link(Front):
    """Responds with `refusal` to a batch that is too large."""

    def __init__(self, ports: list[int], bytes_a_second: float, refusal: int) -> None:
        self.bytes_a_second, self.refusal = bytes_a_second, refusal
        self.sizes: list[int] = []
        self.refusals = 0
        super().__init__(ports)

    def count_refusal(self, response: Any) -> None:
        for result in response["Responses"][0]["PartitionResponses"]:
            if result["ErrorCode"] == MESSAGE_TOO_LARGE:
                result["ErrorCode"] = self.refusal
                self.refusals += 1

    def respond(self, request: Request, forward: Callable[[], bytes]) -> bytes:
        if request.api != "Produce":
            return forward()
        self.sizes.append(len(request.frame))
        time.sleep(len(request.frame) / self.bytes_a_second)
        return edited(forward(), "Produce", request.version, self.count_refusal)


def produce(cluster: Cluster, size: int, *settings: str, bytes_a_second: float = float("inf"),
            timeout_s: int = 90, refusal: int = MESSAGE_TOO_LARGE, head: str = "") -> Link:
    """Stores `head` and so many bytes, each line once and in order."""
    topic = topic_of(cluster, "sized", "--partitions", "1", *settings)
    text = head + "".join(f"{n:0{LINE_BYTES - 1}}\n" for n in range(size // LINE_BYTES))
    with closing(Link(cluster.awake_ports(), bytes_a_second, refusal)) as link:
        craft("produce", topic, "--timeout", str(timeout_s), "-b", link.bootstrap, text=text)
    is_same = at(cluster, "consume", topic, "--from-beginning", "--until-end")[0] == text
    assert is_same, "the topic differs from the input"
    return link


@case
def batches_grow_on_a_quick_link(cluster: Cluster) -> None:
    """Also those that were read before the first response."""
    sizes = produce(cluster, 12 << 20).sizes
    assert sizes[0] <= SMALL and 900_000 < max(sizes) < 1 << 20, sizes


@case
def they_stay_small_on_a_link_that_needs_two_timeouts_for_a_large_one(cluster: Cluster) -> None:
    sizes = produce(cluster, 400_000, bytes_a_second=100_000, timeout_s=15).sizes
    assert max(sizes) <= SMALL, sizes


@case
def they_also_begin_small_if_records_differ_in_size(cluster: Cluster) -> None:
    """The first request may hold only what was read by then. Each response doubles the limit."""
    sizes = produce(cluster, 0, head=("x" * 30_000 + "\n") * 30 + "y\n" * 5000).sizes
    assert all(size <= SMALL << n for n, size in enumerate(sizes)), sizes


@case
def one_refusal_teaches_the_limit_of_the_topic(cluster: Cluster) -> None:
    link = produce(cluster, 12 << 20, "--config", "max.message.bytes=200000")
    assert 1 <= link.refusals <= 3, link.sizes


@case
def so_does_one_for_the_size_of_a_segment(cluster: Cluster) -> None:
    """Apache Kafka has another error for a batch that is larger than segment.bytes."""
    link = produce(cluster, 2 << 20, "--config", "max.message.bytes=50000",
                   refusal=RECORD_LIST_TOO_LARGE)
    assert 1 <= link.refusals <= 6, link.sizes


main()
