"""A cluster of Apache Kafka that becomes ours node by node, as docs/migration/migrate-kafka.md
says, in the order of `craft migrate plan`."""
from __future__ import annotations

import json
import subprocess
from collections.abc import Callable
from typing import Any

from nodes import APACHE, OURS, MixedNode, Nodes
from stages import Stages

from crossing import check_transactions  # isort: skip (nodes.py finds it)
from lib import BIN, wait_for  # isort: skip
from migration import Page  # isort: skip


def page_of(node: MixedNode) -> Page:
    """On the machine of the node."""
    def systemctl(verb: str, unit: str) -> None:
        if verb == "stop":
            node.stop()
        else:
            node.start(APACHE if unit == "kafka" else OURS)
    return Page(node.cluster.dir, "migration/migrate-kafka.md", systemctl,
                BOOTSTRAP=node.cluster.bootstrap, NODE=f"{node.role}@{node.id}")


def safe_plan(cluster: Nodes) -> Any:
    def plan() -> Any:
        run = subprocess.run([f"{BIN}/craft", "migrate", "plan", "--format", "json",
                              "--bootstrap-server", cluster.bootstrap],
                             capture_output=True, text=True, timeout=120)
        if run.returncode != 0:
            raise RuntimeError(run.stdout + run.stderr)
        return json.loads(run.stdout)
    return wait_for(plan, 120, "a plan that is safe")


def move(stages: Stages, node: MixedNode, block: str) -> None:
    stages.move(f"{node} moves", lambda: page_of(node).run_block(block))
    if len({broker.kind for broker in stages.cluster.brokers}) > 1:
        check_transactions(stages.cluster)


def there(stages: Stages, at_each_stage: Callable[[], None]) -> None:
    """As the plan says, until nobody is left."""
    left = {node.id: node for node in stages.cluster.nodes}
    while (plan := safe_plan(stages.cluster))["commands"]:
        move(stages, left.pop(plan["node"]), "systemctl stop kafka")
        at_each_stage()
    assert not left, f"{list(left)} did not move: {plan}"


def back(stages: Stages, at_each_stage: Callable[[], None]) -> None:
    """Brokers first again, so that the stages are others than on the way there."""
    for node in reversed(stages.cluster.nodes):
        move(stages, node, "systemctl stop craft-")
        at_each_stage()


def finalize(stages: Stages) -> None:
    page = page_of(stages.cluster.brokers[0])
    stages.move("finalize",
                lambda: page.type("craft migrate finalize --yes --bootstrap-server $BOOTSTRAP"))
    stages.kill_each()
    assert "this cluster is craft's" in page.run("plan")
