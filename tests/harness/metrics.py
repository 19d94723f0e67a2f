"""The HTTP pages of a node that has craft.http.listener."""
import re
import urllib.error
import urllib.request

from harness.node import Node

LINE = re.compile(r'^([a-z_]+)(?:\{(.*)\})? (\S+)$')
LABEL = re.compile(r'([A-Za-z_]+)="((?:[^"\\]|\\.)*)"')
TIMEOUT_S = 30


def http_port(node: Node) -> int:
    return int(re.findall(r"http: listening host=\S+ port=(\d+)", node.log())[-1])


def http_get(node: Node, path: str) -> tuple[int, str]:
    """The status and the body."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{http_port(node)}{path}", timeout=TIMEOUT_S) as page:
            return page.status, page.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


class Samples(dict[str, list[tuple[dict[str, str], float]]]):
    """The labels and the value of each series, by the name of the metric."""

    def value(self, name: str, /, **labels: str) -> float | None:
        """The sum of the series that have these labels; None if there is none."""
        found = [value for have, value in self.get(name, []) if labels.items() <= have.items()]
        return sum(found) if found else None

    def by(self, name: str, label: str) -> dict[str, float]:
        return {labels[label]: value for labels, value in self.get(name, [])}


def scrape(node: Node) -> Samples:
    """Each series must be there once, after the one TYPE line of its name."""
    status, text = http_get(node, "/metrics")
    assert status == 200, text
    samples = Samples()
    series = set()
    types = []
    for line in text.splitlines():
        if line.startswith("#"):
            types += [line.split()[2]] if line.startswith("# TYPE") else []
            continue
        match = LINE.match(line)
        assert match, line
        name, labels, value = match.groups()
        assert name.startswith(types[-1]), (types[-1], line)
        assert (name, labels) not in series, line
        series.add((name, labels))
        samples.setdefault(name, []).append((dict(LABEL.findall(labels or "")), float(value)))
    assert len(types) == len(set(types)), "a name has two TYPE lines"
    return samples


def metric(node: Node, name: str, /, **labels: str) -> float:
    """Raises KeyError if there is no such series, so wait_for() goes on waiting."""
    value = scrape(node).value(name, **labels)
    if value is None:
        raise KeyError(f"{node.name} has no {name} {labels}")
    return value
