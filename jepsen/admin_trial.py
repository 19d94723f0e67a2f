"""A test with the fault `admin`. In the end the throttles are lifted and every topic is recalled.
All work must then finish, and each replica must have every record that was not deleted."""
import glob
import math
import re
import time
from dataclasses import replace

import object_store
import replicas
import verdict as judge
from drivers.driver import Driver, Refused
from features import FEATURES
from lag import Missed
from nemesis import FAMILIES, admin, store
from nemesis.schedule import Nemesis
from trial import Options, Trial
from workloads import key_of

SETTINGS = {**FEATURES["segments"].settings, **FEATURES["tiered"].settings,
            "craft.remote.max.lag.ms": "1000", "craft.log.scrub.interval.ms": "60000",
            "craft.remote.deleted.topic.grace.ms": "1000",
            "replica.high.watermark.checkpoint.interval.ms": "1000"}
DELETING_WORKLOADS = ("append", "txn")  # the checks of the others need every record
FALSE_DAMAGE = re.compile("error=CORRUPT|log is damaged")  # no fault of this test damages a disk


class AdminTrial(Trial):
    def __init__(self, options: Options) -> None:
        self.administration = admin.Administration(options.load.workload in DELETING_WORKLOADS)
        self.possible = {**FAMILIES, "admin": self.administration.family()}
        self.starts: dict[str, int] = {}  # by "TOPIC:PARTITION", after the last reads
        flags = [*options.load.flags, *["--from-start"] * self.administration.may_delete]
        super().__init__(replace(options, settings=SETTINGS | options.settings,
                                 load=replace(options.load, flags=flags)))
        if self.administration.may_delete:
            self.workload = self.workload.with_removals()

    def make_driver(self) -> Driver:
        driver = super().make_driver()
        object_store.create(driver.nodes)
        return driver

    def undo(self) -> bool:
        def craft(*words: str) -> None:
            self.driver.tell(*words, "-b", self.driver.bootstrap)
        craft("config", "unset", "defaults", *admin.THROTTLES)
        for broker in self.driver.brokers:
            craft("config", "unset", "broker", str(broker.id), admin.MOVE_RATE)
        craft("topic", "delete", *admin.SCRATCH_TOPICS, "--if-exists")
        for topic in self.driver.topics(self.driver.brokers[0]):
            if key_of(topic["name"] + "-0") is not None:
                craft("config", "set", "topic", topic["name"], "retention.ms=-1", *admin.RECALL)
        return True

    def unfinished(self) -> list[str]:
        moves = [path for broker in self.driver.brokers for root in broker.log_dirs
                 for path in glob.glob(f"{root}/*-future")]
        return [f"{path} is still moving" for path in moves] + \
            [f"{path} is still in the store" for path in object_store.manifests()]

    def recover(self) -> None:
        self.start_members()
        began_s = time.monotonic()
        is_undone = store.wait_until(self.undo, self.driver.recovery_deadline_s)
        super().recover()
        store.wait_until(lambda: not self.unfinished(), self.driver.recovery_deadline_s)
        wrong = self.unfinished() if is_undone else ["the settings could not be reset"]
        self.verdict.add_timed("admin", [Missed(text, began_s) for text in wrong],
                               f"all work has finished; completed: {self.administration.summary()}")

    def finish_clients(self) -> None:
        super().finish_clients()
        try:
            self.starts = store.offsets(self.driver, "earliest")
        except Refused as error:
            self.verdict.add("log starts", judge.UNKNOWN, str(error))

    def check_nodes(self, nemesis: Nemesis) -> None:
        super().check_nodes(nemesis)
        if wrong := judge.logged(FALSE_DAMAGE, {one.name: one.log for one in self.driver.nodes}):
            self.verdict.add("damage", judge.INVALID, "; ".join(wrong))

    def replica_flags(self) -> list[str]:
        return ["--retention-ms", "0", "--history", self.path("history.edn"),
                *self.workload.removal_flags()]

    def removal_flags(self, nemesis: Nemesis, stopped_s: float) -> list[str]:
        done = self.administration
        return [
            *(f"--deleted={one.key},{one.offset},{math.floor(one.from_s * 1000)}"
              for one in done.deletions),
            *(f"--retention={key_of(f'{one.topic}-{index}')},{math.floor(one.from_s * 1000)},"
              f"{math.ceil(min(one.to_s, stopped_s) * 1000)},{one.retention_ms}"
              for one in done.retentions for index in (0, 1)),
            *(f"--log-start={key_of(name.replace(':', '-'))},{offset}"
              for name, offset in self.starts.items()),
            *(replicas.start_flags(self.driver.brokers, stopped_s)
              if self.verdict.has_passed("admin") else [])]
