"""The page of a result: one file of HTML that needs nothing else."""
import math
from collections.abc import Iterable
from html import escape
from typing import Any

from nemesis.fault import Fault
from series import ENDS, Second, operations, seconds
from verdict import WORDS, Verdict
from watcher import Leader

WIDTH, LEFT = 1100, 190  # of the drawings; room for names
STYLE = """
body { font: 14px sans-serif; margin: 2em; max-width: 1150px; color: #222 }
h2 { font-size: 1.1em; margin: 1.8em 0 .3em } pre { white-space: pre-wrap; margin: .2em 0 }
.valid { color: #178a3a } .INVALID { color: #c01818; font-weight: bold } .unknown { color: #b36b00 }
td:nth-child(2) { white-space: nowrap } .faults td:nth-child(2) { white-space: normal }
th { padding-right: 1em; text-align: left }
td { padding: .15em 1em .15em 0; vertical-align: top } svg text { font: 11px sans-serif }
"""
FAULT_COLORS = {"partition": "#f6c9a0", "kill": "#f2a5a5", "term": "#f7d0d0", "pause": "#cfd6f2",
                "power": "#d7b5e8", "clock": "#f3eaa2", "disk": "#c9dcb2", "membership": "#bde3e6",
                "loss": "#f3dfc6", "delay": "#e6e0d0", "restart": "#f0b8d0", "damage": "#b8c0a0",
                "away": "#e0b0a0", "freeze": "#c0d8f8", "log-dirs": "#d0e8d0", "rot": "#a0a888",
                "store": "#b0d0c8", "unclean": "#e8a0c8", "power-roll": "#c8a0e0",
                "partial": "#f8d878"}
END_COLORS = {"ok": "#178a3a", "info": "#e08a00", "fail": "#c01818"}
NODE_COLORS = ["#3b6fb6", "#e08a00", "#178a3a", "#a03fa0", "#c01818", "#5a5a5a", "#19a0a8"]


class Drawing:
    """An SVG whose x is the time."""

    def __init__(self, height: int, length_s: float) -> None:
        self.height = height
        self.length_s = length_s or 1  # a history may be empty
        self.parts: list[str] = []

    def x(self, time_s: float) -> float:
        return LEFT + (WIDTH - LEFT) * min(1.0, time_s / self.length_s)

    def box(self, from_s: float, to_s: float, top: float, height: float, color: str,
            title: str) -> None:
        left = self.x(from_s)
        self.parts.append(f'<rect x="{left:.1f}" y="{top}" height="{height}" fill="{color}" '
                          f'width="{max(1, self.x(to_s) - left):.1f}">'
                          f'<title>{escape(title)}</title></rect>')

    def text(self, x: float, y: float, text: str, anchor: str = "start") -> None:
        self.parts.append(f'<text x="{x:.1f}" y="{y}" text-anchor="{anchor}">{escape(text)}</text>')

    def line(self, points: Iterable[tuple[float, float]], color: str) -> None:
        """Of (seconds, y)."""
        path = " ".join(f"{self.x(time_s):.1f},{y:.1f}" for time_s, y in points)
        self.parts.append(f'<polyline points="{path}" fill="none" stroke="{color}"/>')

    def bands(self, faults: list[Fault]) -> None:
        for fault in faults:
            self.box(fault.from_s, fault.to_s, 0, self.height,
                     FAULT_COLORS.get(fault.family, "#ddd"),
                     f"{fault.family} {fault.kind}, {fault.from_s:.1f} to {fault.to_s:.1f} s: "
                     f"{' '.join(fault.value.get('nodes', []))}")

    def axis(self) -> None:
        step = next(step for step in (1, 5, 10, 30, 60, 300, 600, 3600, 10**6)
                    if self.length_s / step < 20)
        for time_s in range(0, int(self.length_s) + 1, step):
            self.text(self.x(time_s), self.height + 12, f"{time_s} s", "middle")

    def html(self) -> str:
        return (f'<svg width="{WIDTH + 20}" height="{self.height + 16}">{"".join(self.parts)}'
                "</svg>")


def rates(found: list[Second], faults: list[Fault]) -> str:
    """Operations that ended in each second."""
    drawing = Drawing(140, len(found))
    drawing.bands(faults)
    top = max([1, *(count for second in found for count in second.count.values())])
    for end in ENDS:
        drawing.line([(i + 0.5, 138 - 130 * second.count[end] / top)
                      for i, second in enumerate(found)], END_COLORS[end])
    drawing.text(LEFT - 8, 14, f"{top} a second", "end")
    drawing.axis()
    return drawing.html()


def latencies(found: list[Second], faults: list[Fault]) -> str:
    """On a scale of powers of ten, from 0.1 ms to 100 s."""
    drawing = Drawing(140, len(found))
    drawing.bands(faults)
    for power in range(-1, 6):
        drawing.text(LEFT - 8, 138 - (power + 1) * 21, f"{10.0 ** power:g} ms", "end")
    for share, color in ((0.5, "#3b6fb6"), (0.99, "#c01818")):
        points = [(i + 0.5, second.quantile_ms(share)) for i, second in enumerate(found)]
        drawing.line([(time_s, 134 - 21 * (math.log10(max(ms, 0.1)) + 1))
                      for time_s, ms in points if ms is not None], color)
    drawing.axis()
    return drawing.html()


def leaders(past: dict[str, list[Leader]], names: dict[int, str], length_s: float) -> str:
    """A row for each partition, a color for each node."""
    rows = sorted(past)
    drawing = Drawing(13 * len(rows), length_s)
    colors = {node: NODE_COLORS[i % len(NODE_COLORS)] for i, node in enumerate(sorted(names))}
    for row, name in enumerate(rows):
        drawing.text(LEFT - 8, 13 * row + 10, name, "end")
        ends = [leader.since_s for leader in past[name][1:]] + [length_s]
        for leader, to_s in zip(past[name], ends):
            who = names.get(leader.node, "nobody")
            drawing.box(leader.since_s, to_s, 13 * row, 12, colors.get(leader.node, "#eee"),
                        f"{name}: {who} in epoch {leader.epoch}, from {leader.since_s:.1f} s")
    drawing.axis()
    return drawing.html()


def anomalies(verdict: Verdict, history: str) -> str:
    """Each one that is told, with the operations that prove it."""
    told: list[tuple[str, Any]] = [(finding.check, anomaly) for finding in verdict.findings
                                   for anomaly in (finding.detail or {}).get("anomalies", [])]
    lines = operations(history, {op for _, anomaly in told for op in anomaly["ops"]})
    parts = []
    for check, anomaly in told:
        by_design = " (by design)" if anomaly.get("allowed") else ""
        parts.append(f"<details><summary><b>{escape(anomaly['type'])}</b>{by_design}, {check}, key "
                     f"{escape(str(anomaly['key']))}: {escape(anomaly['text'])}</summary>" +
                     "".join(f"<pre>{escape(lines.get(op, str(op)))}</pre>"
                             for op in anomaly["ops"]) + "</details>")
    return "".join(parts) or "<p>None.</p>"


def tables(verdict: Verdict) -> str:
    """Of the checks that have a row for each fault."""
    parts = []
    for detail in (one.detail for one in verdict.findings if "heading" in (one.detail or {})):
        rows = ["".join(f"<{tag}>{escape(cell)}</{tag}>" for cell in row)
                for i, row in enumerate(detail["rows"]) for tag in ["td" if i else "th"]]
        parts.append(f"<h2>{escape(detail['heading'])}</h2><p>{escape(detail['note'])}</p>"
                     f"<table class=faults><tr>{'</tr><tr>'.join(rows)}</tr></table>")
    return "".join(parts)


def legend(colors: dict[str, str]) -> str:
    return " ".join(f'<span style="background:{color}">&nbsp;&nbsp;&nbsp;</span> {name}'
                    for name, color in colors.items())


def write(path: str, title: str, verdict: Verdict, history: str, faults: list[Fault],
          past: dict[str, list[Leader]], names: dict[int, str]) -> None:
    found = seconds(history)
    rows = "".join(f'<tr><td class="{WORDS[one.status]}">{WORDS[one.status]}</td>'
                   f"<td>{escape(one.check)}</td><td>{escape(one.text)}</td></tr>"
                   for one in verdict.findings)
    rows += "".join(f'<tr><td class="unknown">warning</td><td></td><td>{escape(text)}</td></tr>'
                    for text in verdict.warnings)
    word = WORDS[verdict.status]
    node_colors = {names[node]: NODE_COLORS[i % len(NODE_COLORS)]
                   for i, node in enumerate(sorted(names))}
    fault_colors = {fault.family: FAULT_COLORS.get(fault.family, "#ddd") for fault in faults}
    with open(path, "w", encoding="utf-8") as file:
        file.write(
            f"<!doctype html><meta charset=utf-8><title>{word}: {escape(title)}</title>"
            f'<style>{STYLE}</style><h1 class="{word}">{word}</h1><p>{escape(title)}</p>'
            f"<table>{rows}</table>{tables(verdict)}"
            f"<h2>Operations per second</h2><p>{legend(END_COLORS)}; faults: "
            f"{legend(fault_colors)}</p>{rates(found, faults)}"
            "<h2>Latency: median and 99th percentile</h2>" + latencies(found, faults) +
            f"<h2>Leaders</h2><p>{legend(node_colors)}</p>"
            f"{leaders(past, names, len(found) or 1)}"
            "<h2>Anomalies</h2>" + anomalies(verdict, history) + "\n")
