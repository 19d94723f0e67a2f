#!/usr/bin/python3
"""Generates commands.md and metrics.md in docs/reference. `make docs` calls it.

    scripts/references.py BIN            writes them, with the --help of the programs in BIN
    scripts/references.py BIN --check    fails if they are out of date
"""
import os
import sys
from collections import Counter
from pathlib import Path

import manual
import metric_families
from tree import ROOT, Report, read

COMMON_MIN = 20  # an option of this many commands is described only once


def prose(text: str) -> str:
    """Escapes what Markdown would interpret outside code spans."""
    parts = text.split("`")
    parts[::2] = [part.translate({ord(c): "\\" + c for c in "\\*<"}).replace("__", r"\_\_")
                  for part in parts[::2]]
    return "`".join(parts)


def table(heads: list[str], rows: list[list[str]]) -> str:
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |"
                     for row in [heads, ["---"] * len(heads), *rows])


def option_table(options: list[tuple[str, str]]) -> str:
    return table(["option", "meaning"], [[f"`{name}`", prose(text)] for name, text in options])


def commands_page(programs: str) -> list[str]:
    known = manual.commands(manual.ask([os.path.join(programs, "craft")]))
    helps = {}
    for name in [*(f"craft {command}" for command in known), *manual.DAEMONS]:
        program, *words = name.split()
        helps[name] = manual.parse(manual.ask([os.path.join(programs, program), *words]))
    options = {name: [(option, " ".join(lines)) for option, lines in text.options
                      if not option.startswith("--help")] for name, text in helps.items()}
    counts = Counter(option for own in options.values() for option in own)
    common = [option for option, count in counts.items() if count >= COMMON_MIN]
    parts = ["# Commands",
             "`make docs` generates this page from each command's `--help`. For output formats and "
             "profiles see `docs/users/cli.md`.",
             table(["command", "purpose"],
                   [[f"[`{name}`](#craft-{name.replace(' ', '-')})", prose(about)]
                    for name, about in known.items()]),
             "## Common options", option_table(common)]
    for name, text in helps.items():
        about = "\n".join(text.about).strip().replace("\n\n\n", "\n\n")
        parts += [f"## {name}", f"`{text.usage}`", prose(about)]
        if own := [option for option in options[name] if option not in common]:
            parts.append(option_table(own))
        if shared := [f"`{option[0].split()[0].rstrip(',')}`"
                      for option in options[name] if option in common]:
            parts.append(f"[Common options](#common-options): {', '.join(shared)}.")
        if text.examples:
            parts.append("\n".join(["```sh", *text.examples, "```"]))
    return parts


def metrics_page() -> list[str]:
    parts = ["# Metrics",
             "`make docs` generates this page from the tables behind `/metrics`. A node omits a "
             "metric that has no value there.\nFor scraping and alerts see "
             "`docs/operators/monitoring.md`."]
    for subject, families in metric_families.by_subject().items():
        parts += [f"## {subject}",
                  table(["metric", "type", "labels", "meaning"],
                        [[f"`{family.name}`", family.type, ", ".join(family.labels),
                          prose(family.help)] for family in families])]
    return parts


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--check"]):
        raise SystemExit(__doc__)
    report = Report("references")
    for name, parts in ("commands", commands_page(sys.argv[1])), ("metrics", metrics_page()):
        path, text = f"docs/reference/{name}.md", "\n\n".join(parts) + "\n"
        if not sys.argv[2:]:
            Path(ROOT, path).write_text(text, encoding="utf-8")
        elif read(path) != text:
            report.error(path, "is out of date: run `make docs`")
    report.finish("commands and metrics")


if __name__ == "__main__":
    main()
