"""A test in which each kind of fault comes once, alone, and to a healthy cluster."""
import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from dataclasses import asdict, replace
from random import Random

from canary import Canary, create_topic
from drivers.driver import CRAFT, Refused
from lag import Missed
from lasting import diagnosis, kinds, progress
from lasting.diagnosis import Case, Problem, Report
from nemesis.fault import Fault, Scene
from nemesis.partition import names
from nemesis.schedule import PATIENCE_S, RETRY_S, Nemesis
from trial import Trial, wait_until_well
from verdict import INVALID, UNKNOWN

TOPIC = "canary"
REPORT_PERIOD_S = 2
QUIET_S = 3  # before a fault: the watcher and the clients learn who leads


class LastingTrial(Trial):
    obeys_kinds = False

    def inject(self, nemesis: Nemesis) -> None:
        scene, driver = nemesis.scene, self.driver
        self.is_craft = all(map(driver.is_craft, driver.nodes))
        # Every broker leads a partition whose acknowledgements wait for its disk.
        replicas = create_topic(driver, TOPIC, driver.brokers, syncs=True)
        layout = progress.Layout(names(driver.controllers), list(map(names, replicas)),
                                 scene.clients[0], driver.settings)
        canary = Canary(self.path(TOPIC), TOPIC, len(replicas), scene.history.start_ns)
        canary.start(driver, layout.client, self.options.load.java, short_timeouts=True)
        cases = [self.observe(nemesis, fault) for fault in self.faults(scene)]
        canary.stop()
        for case in cases:
            if not scene.has_struck(case.fault):
                self.note_untested(case.fault.family, case.fault.kind)
        cases = [case for case in cases if scene.has_struck(case.fault)]
        progress.check(self.verdict, [case.fault for case in cases], canary.events(), layout,
                       self.is_craft)
        if self.is_craft:
            diagnosis.check(self.verdict, cases, set(names(driver.brokers)), set(layout.voters))

    def needs_operations(self, fault: Fault) -> bool:
        """The canary writes during every fault, also after the workload's time is up."""
        return False

    def note_untested(self, family: str, kind: str) -> None:
        self.verdict.add("kinds", UNKNOWN, f"{family} {kind} did not strike")

    def faults(self, scene: Scene) -> Iterator[Fault]:
        """Yields each when the cluster is ready for it."""
        options = self.options
        rng = Random(options.seed)
        planned = sorted(self.scheduled, key=lambda fault: fault.from_s) if options.replay else [
            Fault(family, kind, {}, 0, 0)
            for family, kind in kinds.select([one.name for one in self.families], options.kinds)]
        for fault in planned:
            if not self.restore_leaders(scene):
                return
            deadline = time.monotonic() + PATIENCE_S
            while not (value := fault.value or kinds.draw(scene, rng, fault.family, fault.kind)) \
                    and time.monotonic() < deadline:
                time.sleep(RETRY_S)
            if value:
                yield replace(fault, value=value)
            else:
                self.note_untested(fault.family, fault.kind)

    def restore_leaders(self, scene: Scene) -> bool:
        """Waits until all replicas are in sync and the canary's preferred ones lead."""
        driver = self.driver
        began_s = time.monotonic()
        while not (missing := wait_until_well(driver, driver.recovery_deadline_s)):
            with contextlib.suppress(Refused):
                driver.tell("partition", "elect", "--all", "-b", driver.bootstrap)
            time.sleep(QUIET_S)
            leaders = [scene.watcher.now.get(f"{TOPIC}-{i}") for i in range(len(driver.brokers))]
            if [one and one.node for one in leaders] == [one.id for one in driver.brokers] and \
                    scene.is_whole():
                return True
            if time.monotonic() > began_s + driver.recovery_deadline_s:
                break
        self.verdict.add_timed("recovery", [Missed(
            f"between faults, at {scene.history.now_s():.0f} s: "
            f"{missing or 'the preferred replicas cannot be elected'}", began_s)])
        return False

    def observe(self, nemesis: Nemesis, fault: Fault) -> Case:
        """The case's copy of the fault ends when the healing begins, which may take a while."""
        scene = nemesis.scene
        cut_off = {name for link in kinds.cut_links(fault) for name in link}
        machine = min(cut_off.intersection(scene.clients) or scene.clients)
        nemesis.begin(fault)
        case = Case(replace(fault))
        while scene.history.now_s() < fault.from_s + kinds.LASTS_S:
            case.during.append(self.next_report(nemesis, machine))
        case.fault.to_s = scene.history.now_s()
        nemesis.end(fault)
        while scene.history.now_s() < case.fault.to_s + diagnosis.SILENCE_S and \
                all(report.problems for report in case.after):
            case.after.append(self.next_report(nemesis, machine))
        return case

    def next_report(self, nemesis: Nemesis, machine: str) -> Report:
        time.sleep(REPORT_PERIOD_S)
        nemesis.look_for_deaths()
        problems = self.run_doctor(machine) if self.is_craft else []
        active = nemesis.scene.watcher.active_controller()
        report = Report(nemesis.history.now_s(), problems, active.name if active else "")
        with open(self.path("doctor.jsonl"), "a", encoding="utf-8") as file:
            print(json.dumps(asdict(report)), file=file)
        return report

    def run_doctor(self, machine: str) -> list[Problem]:
        """It has to report even if no node responds in time."""
        driver = self.driver
        run = subprocess.run([*self.network.inside(machine), CRAFT, "doctor", "--format", "json",
                              "-b", driver.bootstrap, *driver.access],
                             capture_output=True, text=True, timeout=2 * kinds.LASTS_S)
        if run.returncode not in (0, 1) or not run.stdout:
            self.verdict.add("doctor", INVALID, f"no report, status {run.returncode}: {run.stderr}")
            return [Problem("doctor", [], "no report")]
        known = {node.id: node.name for node in driver.nodes}
        # Uncommitted records that a failover has set aside outlast the fault; lost ones fail.
        # So does the warning about the failover itself, and those about the test's settings.
        return [Problem(row["check"], [known.get(one, f"node {one}") for one in row["nodes"]],
                        row["finding"])
                for row in json.loads(run.stdout) if row["result"] != "ok"
                and row["kind"] not in ("exposed", "controller_differs")
                and (row["check"], row["result"]) not in {("set aside", "doubtful"),
                                                          ("failover", "doubtful")}]
