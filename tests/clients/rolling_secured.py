#!/usr/bin/python3
"""Secured sites (secured_sites.py) move broker by broker: all to craft, all back, and all again.

    tests/clients/rolling_secured.py                  both
    tests/clients/rolling_secured.py tls              Apache Kafka 3.9 with mutual TLS and SCRAM
    tests/clients/rolling_secured.py kerberos         Apache Kafka 2.8 with Kerberos
    tests/clients/rolling_secured.py --tarball FILE   the site with TLS installs that

Clients of librdkafka and Java run from the first step to the last, and every record is counted.
After each step every broker must refuse a denied user, and ZooKeeper an anonymous one. It needs
what kafka_rolling.py needs.
"""
from __future__ import annotations

import argparse
import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError
from kazoo.security import Permissions

from ends import finish
from kafka_rolling import COPY, Journey, values
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from secured_sites import KerberosSite, SecuredSite, TlsSite

from lib import create_topic, wait_for  # isort: skip (ends.py finds it)
from load import Load  # isort: skip
from harness.machine import Machine  # isort: skip

RELEASES = {"kerberos": "2.8.2", "tls": "3.9.1"}
RATE = 20
ATTEMPT_EVERY_S = 3
# Everybody may use the topics with this prefix, so eve gets in if her name is mapped wrongly.
PUBLIC = "public"
DENIED = f"{PUBLIC}-under-kafka"
OPEN_IN_KAFKA = CHROOT, f"{CHROOT}/consumers"


def exposed_znodes(client: KazooClient, path: str = CHROOT) -> Iterator[str]:
    """Those that an anonymous client may change, or from which it may read a credential."""
    with contextlib.suppress(NoAuthError, NoNodeError):
        allowed = 0 if path.startswith(f"{CHROOT}/config/users/") else Permissions.READ
        if path not in OPEN_IN_KAFKA and any(acl.id.scheme == "world" and acl.perms & ~allowed
                                             for acl in client.get_acls(path)[0]):
            yield path
        for child in client.get_children(path):
            yield from exposed_znodes(client, f"{path}/{child}")


@contextlib.contextmanager
def eve_keeps_trying(site: SecuredSite) -> Iterator[None]:
    """Also while brokers start and stop."""
    stopping = threading.Event()

    def attempt() -> int:
        count = 0
        while not stopping.wait(ATTEMPT_EVERY_S):
            assert site.kcat("eve", "-P", "-t", DENIED, "-p", str(count % 3)).returncode != 0
            count += 1
        return count
    with ThreadPoolExecutor(1) as pool:
        attempts = pool.submit(attempt)
        try:
            yield
        finally:
            stopping.set()
    print(f"    none of {attempts.result()} writes of the denied user has succeeded", flush=True)


class SecuredJourney(Journey):
    def __init__(self, site: SecuredSite, load: Load) -> None:
        super().__init__(site, load)
        self.denied: list[str] = []

    def deny(self, topic: str, through: Machine) -> None:
        """eve may still describe the new topic, so her requests reach its leaders."""
        site = self.site
        site.admin(through, "acl", "add", "deny", "User:eve", "read,write", "topic", topic)
        site.lasting.add(create_topic(site, topic, 3))
        wait_for(lambda: all(site.admin(machine, "acl", "list").count(topic) == 2
                             for machine in site.machines), 60, "the ACLs on each broker")
        wait_for(lambda: {p.replicas[0] for p in site.metadata(topic).partitions.values()}
                 == {1, 2, 3}, 60, "each broker to be a preferred leader")
        self.denied.append(topic)

    def check_access(self) -> None:
        site = self.site
        for partition in "012":
            done = site.kcat("eve", "-P", "-t", PUBLIC, "-p", partition)
            assert done.returncode == 0, done
            writes = (["-P", "-t", topic] for topic in self.denied)
            for words in ["-C", "-o", "0", "-e", "-t", DENIED], *writes:
                done = site.kcat("eve", *words, "-p", partition)
                assert "Topic authorization failed" in done.stderr, done
        with site.zookeeper() as client:
            exposed = list(exposed_znodes(client))
        assert not exposed, exposed

    def step(self, what: str, action: Callable[[], Any], kind: str = "moves") -> None:
        self.stages.through(kind, what, action)
        self.site.wait_for_preferred_leaders()
        self.copier.await_commits()
        self.check_access()


def there_back_and_there(journey: SecuredJourney) -> None:
    site = journey.site
    first, *others = site.machines
    journey.step("the quorum follows", site.prepare)
    journey.move("there", "replace", first)
    journey.deny(f"{PUBLIC}-half-migrated", first)
    for machine in others:
        journey.move("there", "replace", machine)
    site.wait_for_stage("taken over")
    journey.deny(f"{PUBLIC}-taken-over", first)
    for machine in site.machines:
        journey.move("back", "revert", machine)
    assert site.runs_kafka()
    for _ in site.machines:
        journey.move("there again", "replace", site.next_machine())
    journey.step("finalize", partial(site.migrate, first, "finalize"))
    assert not site.runs_kafka()


def check(release: str, name: str, tarball: str | None) -> None:
    site: Any = (KerberosSite if name == "kerberos" else TlsSite)(f"site-{name}", release)
    with site:
        site.start()
        first = site.machines[0]
        site.admin(first, "acl", "add", "allow", "User:*", "read,write", "topic", f"{PUBLIC}*")
        site.lasting |= {create_topic(site, topic, 3) for topic in (COPY, PUBLIC)}
        with Load(site, rate=RATE) as load:
            journey = SecuredJourney(site, load)
            journey.step("Apache Kafka alone", partial(journey.deny, DENIED, first))
            if name == "tls" and tarball is not None:
                site.install_tarball(tarball)
            with eve_keeps_trying(site):
                there_back_and_there(journey)
        journey.copier.finish(has_faults=False)
        for topic in journey.denied:
            assert not values(site, topic)
        for topic in load.topic, COPY:
            site.check_replicas(topic)
        journey.stages.print_pauses()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("site", nargs="?", choices=list(RELEASES))
    parser.add_argument("--tarball")
    options = parser.parse_args()
    names = [options.site] if options.site else list(RELEASES)
    enter_world_with(RELEASES[name] for name in names)
    finish([run(RELEASES[name], partial(check, name=name, tarball=options.tarball),
                f"broker by broker with {name}") for name in names])
