#!/usr/bin/python3
"""Compares the role of each setting (metadata/settings/roles.c, as docs/settings.md shows it) with
the folders whose source names the setting."""
import re

from tree import Report, read, tracked

ROW = re.compile(r"^\| `([\w.]+)` \|.*? \| (broker|controller|both) \| ", re.M)
SERVERS = ("broker", "controller")
# These name a stored setting of a topic or a broker, and do not read their own file for it.
NOT_READ = {("broker", "unclean.leader.election.enable"), ("controller", "cordoned.log.dirs"),
            ("controller", "log.retention.ms")}


def names_in(*folders: str) -> set[str]:
    return {name for path in tracked(".c", ".h")
            if path.startswith(folders) and not path.startswith("metadata/settings/server")
            for name in re.findall(r'"([\w.]+)"', read(path) or "")}


def main() -> None:
    report = Report("setting roles")
    named = {server: names_in(server + "/") for server in SERVERS}
    shared = names_in("lib/", "raft/", "metadata/")
    rows = ROW.findall(read("docs/settings.md") or "")
    if not rows:
        report.error("docs/settings.md", "has no column of roles")
    for name, role in rows:
        readers = [s for s in SERVERS if name in named[s] and (s, name) not in NOT_READ]
        if not readers or (role == "both" and name in shared):
            continue
        found = "both" if len(readers) > 1 else readers[0]
        if role != found:
            report.error("metadata/settings/roles.c", f"{name} is read by {found}, not by {role}")
    report.finish(f"{len(rows)} settings")


if __name__ == "__main__":
    main()
