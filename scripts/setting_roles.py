#!/usr/bin/python3
"""Compares the role of each setting (metadata/settings/roles.c, as docs/reference/settings.md shows
it) with the folders whose source names the setting. Every name that the source reads must be in a
table."""
import re

from tree import Report, read, tracked

ROW = re.compile(r"^\| `([\w.]+)` \|.*? \| (broker|controller|both) \| ", re.M)
DEFINED = re.compile(r'^ +[A-Z_]+\(\s*(?:"[^"]*",\s*)?"([\w.]+)",\s*[A-Z]+,', re.M)
READ = re.compile(r"\b(?:settings_(?:topic_|listener_|group_)?"
                  r"(?:int|int_or|long|bool|double|str|list|is_set|has|effective)"
                  r'|replica_log_setting|replica_log_flag|group_setting|daemon_trial_names)'
                  r'\((?:[^"();]|\([^()]*\))*"(?:oauthbearer\.)?(\w+\.[\w.]+)"[,)]')
SERVERS = ("broker", "controller")
# These name a stored setting of a topic or a broker, and do not read their own file for it.
NOT_READ = {("broker", "unclean.leader.election.enable"), ("controller", "cordoned.log.dirs"),
            ("controller", "log.retention.ms")}


def names_in(*folders: str) -> set[str]:
    return {name for path in tracked(".c", ".h")
            if path.startswith(folders) and not path.startswith("metadata/settings/server")
            for name in re.findall(r'"([\w.]+)"', read(path) or "")}


def check_names(report: Report) -> None:
    """A misspelt name compiles, and aborts the server when it is first read."""
    known = {name for path in tracked(".c", ".inc") if path.startswith("metadata/settings/")
             for name in DEFINED.findall(read(path) or "")}
    for path in tracked(".c", ".h"):
        if not path.startswith("tests/"):
            for name in sorted(set(READ.findall(read(path) or "")) - known):
                report.error(path, f"{name} is in no table of metadata/settings")


def main() -> None:
    report = Report("setting roles")
    named = {server: names_in(server + "/") for server in SERVERS}
    shared = names_in("lib/", "raft/", "metadata/")
    rows = ROW.findall(read("docs/reference/settings.md") or "")
    if not rows:
        report.error("docs/reference/settings.md", "has no column of roles")
    for name, role in rows:
        readers = [s for s in SERVERS if name in named[s] and (s, name) not in NOT_READ]
        if not readers or (role == "both" and name in shared):
            continue
        found = "both" if len(readers) > 1 else readers[0]
        if role != found:
            report.error("metadata/settings/roles.c", f"{name} is read by {found}, not by {role}")
    check_names(report)
    report.finish(f"{len(rows)} settings")


if __name__ == "__main__":
    main()
