"""A test in which every broker is replaced; then one after the other goes back and is replaced
again. Each step has an equal share of the time that is left. At its end the faults are healed, and
the command must finish and the cluster recover."""
import time
from collections import Counter
from pathlib import Path
from random import Random

import failure
import replicas
from drivers.driver import Driver, Node
from lag import Missed
from off_zookeeper.cluster import ZOOKEEPER_PORT, ZOOKEEPERS, Cluster, host_of
from off_zookeeper.faults import CHANGING_STAGES, POSSIBLE, Stages, aim
from off_zookeeper.step import Step
from nemesis.schedule import Nemesis
from trial import Trial, machines, make_node
from verdict import UNKNOWN, VALID

STEP_S = 50  # at least
FIRST_ZOOKEEPER_ID = 4001
TICK_S = 0.005
POLL_S = 0.5


def steps(brokers: list[Node], time_limit_s: int, rng: Random) -> list[tuple[str, Node]]:
    returns = rng.choices(brokers, k=(time_limit_s // STEP_S - len(brokers)) // 2)
    return [*(("replace", node) for node in rng.sample(brokers, len(brokers))),
            *((verb, node) for node in returns for verb in ("revert", "replace"))]


class MigrationTrial(Trial):
    possible = POSSIBLE

    def make_driver(self) -> Driver:
        options = self.options
        nodes = [make_node(options, self.network, name, number, None)
                 for name, number, _ in machines(options)]
        for i in range(ZOOKEEPERS):
            node = make_node(options, self.network, f"zookeeper-{i + 1}", FIRST_ZOOKEEPER_ID + i,
                             None)
            node.address = f"{host_of(node)}:{ZOOKEEPER_PORT}"
            nodes.append(node)
        self.cluster = Cluster(nodes, self.network, options.bins, options.settings)
        for node in nodes:
            self.cluster.format(node, founds=True)
        self.start_kafka()
        self.cluster.plan()
        return self.cluster

    def start_kafka(self) -> None:
        for node in self.cluster.nodes:
            self.cluster.start(node)
        deadline = time.monotonic() + self.cluster.start_deadline_s
        while not self.cluster.do_brokers_serve():
            if self.cluster.reap() or time.monotonic() > deadline:
                raise failure.Unusable("Apache Kafka does not start: see the logs")
            time.sleep(POLL_S)

    def inject(self, nemesis: Nemesis) -> None:
        self.rng = Random(f"migration {self.options.seed}")
        self.plan = self.make_plan(nemesis)
        self.stages = Stages(self.cluster.controllers)
        self.entered: Counter[str] = Counter()  # stages, while the clients were working
        self.begun: list[Step] = []
        self.await_clients(nemesis)
        limit_s = self.options.load.time_limit_s
        planned = steps(self.cluster.brokers, limit_s, self.rng)
        for number, (verb, node) in enumerate(planned, 1):
            step = Step(self.cluster, nemesis.scene, verb, node)
            now_s = nemesis.history.now_s()
            self.run_step(nemesis, step, now_s + (limit_s - now_s) / (len(planned) - number + 1))
            if flaw := self.await_recovery(nemesis, f"step {number}, {step.name}"):
                self.verdict.add_timed("migration", [flaw])
                return
        self.verdict.add("migration", VALID if self.entered["taken over"] else UNKNOWN,
                         f"{len(planned)} steps; under load {self.entered['taken over']} takeovers "
                         f"and {self.entered['handed back']} hand backs")

    def await_clients(self, nemesis: Nemesis) -> None:
        """On ZooKeeper they can create their topics only while all brokers are up."""
        while not all(path.exists() and b":type :ok" in path.read_bytes()
                      for path in map(Path, self.clients.histories)):
            if nemesis.history.now_s() > self.options.load.time_limit_s:
                raise failure.Unusable("the clients do not start: see their logs")
            time.sleep(POLL_S)

    def run_step(self, nemesis: Nemesis, step: Step, until_s: float) -> None:
        self.begun.append(step)
        step.start()
        while (now_s := nemesis.history.now_s()) < until_s:
            with step.drawing:
                self.follow_stages(nemesis, aims=bool(self.families) and not self.options.replay)
                nemesis.look_for_deaths()
                nemesis.end_due(now_s)
                self.plan.due(nemesis, now_s)
            time.sleep(TICK_S)
        with step.drawing:
            nemesis.heal()

    def follow_stages(self, nemesis: Nemesis, aims: bool = False) -> None:
        for controller in self.stages.changes():
            stage = self.stages.now
            nemesis.history.nemesis("stage", [stage, controller.name])
            self.entered[stage] += nemesis.history.now_s() < self.options.load.time_limit_s
            if aims and stage in CHANGING_STAGES and (fault := aim(
                    nemesis.scene, self.rng, self.rng.choice(self.families).name, controller)):
                nemesis.begin(fault)

    def await_recovery(self, nemesis: Nemesis, title: str) -> str | Missed | None:
        """Returns what is wrong when the time is up."""
        began_s = time.monotonic()
        while True:
            failure.check_threads()
            self.follow_stages(nemesis)
            # In this order, a command that ends between the two is not taken for a success.
            missing, mistake = self.unready(), self.mistake()
            if not (missing or mistake):
                return None
            if time.monotonic() > began_s + self.cluster.recovery_deadline_s:
                return f"{title}: {mistake}" if mistake else Missed(f"{title}: {missing}", began_s)
            time.sleep(POLL_S)

    def mistake(self) -> str | None:
        """Returns what slowness cannot explain. A command that times out is run again (Step)."""
        left = len(self.cluster.brokers) - len(self.cluster.replaced)
        for one in self.begun:
            if one.status:
                return f"{one.name} ended with status {one.status}: {one.last_line}"
        if all(one.status == 0 for one in self.begun) and self.stages.now == "taken over" and left:
            return f"the quorum has taken over from {left} brokers"
        return None

    def unready(self) -> str | None:
        for one in self.begun:
            if one.status != 0:
                return f"{one.name} does not finish: {one.last_line}"
        if self.stages.now not in ("following", "taken over"):
            return f"the stage is {self.stages.now}"
        return self.cluster.unready()

    def check_metadata(self, members: list[Node]) -> None:
        replicas.check_metadata(self.verdict, list(filter(self.cluster.is_craft, members)))
