"""A real Prometheus with the shipped alerts. Needs Debian's, or `make prometheus`."""
import json
import math
import os
import re
import shutil
import subprocess
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lib import ROOT, free_port, fresh_dir, wait_for

SHIPPED = Path(ROOT, "packaging/monitoring")
RULES = (SHIPPED / "craft-alerts.yml").read_text()
PATH = f"{os.environ['PATH']}:{ROOT}/build/prometheus/usr/bin"
PROGRAM = shutil.which("prometheus", path=PATH)
PROMTOOL = shutil.which("promtool", path=f"{PATH}:{ROOT}/build")
TIMEOUT_S = 90
# Routes and silences match these labels, which releases have had.
LABELS = {"CraftLogDirectoryFailed": "instance job target",
          "CraftDiskAlmostFull": "instance job directory target",
          "CraftQueueLags": "group topic target", "CraftDeadLettersWait": "group topic target",
          "CraftStoreFailing": "instance job target", "CraftStoreMissing": "instance job target",
          "CraftRemoteCopyBehind": "instance job target", "CraftBackupOld": "instance job",
          "CraftArchiveSuperseded": "instance job"}
PANELS = {panel["title"]: panel
          for panel in json.loads((SHIPPED / "grafana-craft.json").read_text())["panels"]
          if "targets" in panel}


def query_of(target: Any, cluster: str, window: str) -> str:
    """With Grafana's variables filled in."""
    text = target["expr"].replace("$cluster", cluster).replace("$__rate_interval", window)
    return re.sub(r"\$(node|topic|group)", ".*", text)


def color_of(tile: Any, value: float | None) -> str:
    """As Grafana colors a stat panel. Without a mapping, no data has the lowest step's color."""
    style = tile["fieldConfig"]["defaults"]
    mapped = [each["options"]["result"]["color"] for each in style.get("mappings", [])
              if value is None and each["options"]["match"] == "null"]
    reached = [step["color"] for step in style["thresholds"]["steps"]
               if step["value"] is None or (value is not None and value >= step["value"])]
    return str((mapped or reached)[-1])


class Prometheus:
    """Scrapes every second, and fires alerts without their `for`.

    The targets at `ports` have no label `cluster`; those in `clusters` have their key."""

    def __init__(self, ports: Sequence[int] = (), **clusters: Sequence[int]) -> None:
        folder = Path(fresh_dir("prometheus"))
        self.seen: set[str] = set()
        self.address = f"127.0.0.1:{free_port()}"
        (folder / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 0s", RULES))
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "craft", "static_configs": [
                {"targets": [f"127.0.0.1:{port}" for port in each], "labels": {"cluster": name}}
                for name, each in {"": ports, **clusters}.items()]}]}))
        with open(folder / "log", "w") as log:
            self.process = subprocess.Popen(
                [str(PROGRAM), "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                 "--web.listen-address=" + self.address], cwd=folder, stderr=log)

    def get(self, path: str, **words: str) -> Any:
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(words)}"
        with urllib.request.urlopen(url, timeout=5) as response:
            return json.load(response)["data"]

    def plots(self, panel: Any, window: str) -> dict[str, float]:
        """The present value of each of the panel's series, by its legend."""
        return {re.sub(r"{{(\w+)}}", lambda name: row["metric"][name[1]], target["legendFormat"]):
                float(row["value"][1]) for target in panel["targets"]
                for row in self.get("query", query=query_of(target, "", window))["result"]
                if row["value"][1] != "NaN"}

    def has_data(self, expression: str) -> bool:
        values = [float(row["value"][1]) for row in self.get("query", query=expression)["result"]]
        return any(not math.isnan(value) for value in values)

    def wait_for(self, expression: str) -> None:
        wait_for(lambda: self.has_data(expression), TIMEOUT_S, expression)

    def firing(self) -> dict[str, str]:
        """The summary of each."""
        return {row["labels"]["alertname"]: row["annotations"]["summary"]
                for row in self.get("alerts")["alerts"] if row["state"] == "firing"}

    def wait_until_silent(self, *alerts: str) -> None:
        """Without names: until no alert has fired for three seconds."""
        names = "|".join(alerts)
        try:
            self.wait_for(f'absent(ALERTS{{alertname=~"{names}"}})' if alerts else
                          "absent_over_time(ALERTS[3s]) and on() craft_health_findings offset 3s")
        except AssertionError as error:
            raise AssertionError(f"still firing: {self.firing()}") from error

    @contextmanager
    def raises(self, *alerts: str) -> Iterator[None]:
        """They are silent before the block, and fire after it."""
        self.wait_until_silent(*alerts)
        yield
        for alert in alerts:
            summary = wait_for(lambda: self.firing()[alert], TIMEOUT_S, f"{alert} fires")
            assert not re.search(r"^[ :]|  | $|<error", summary), f"a label is missing: {summary}"
            if alert in LABELS:
                labels = "".join(f', {name}!=""' for name in LABELS[alert].split())
                self.wait_for(f'ALERTS{{alertname="{alert}"{labels}}}')
            print(f"     {alert}: {summary}", flush=True)
            self.seen.add(alert)

    def end(self) -> None:
        self.process.terminate()
        self.process.wait(20)
