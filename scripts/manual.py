#!/usr/bin/python3
"""Writes the manual pages of the programs in BIN to DIR, made of what their --help says.

    scripts/manual.py BIN DIR      craft.1, craft-topic-create.1, …, craft-broker.8, …
"""
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field

DAEMONS = ["craft-broker", "craft-controller"]
OPTION = re.compile(r"^  (--?\S.*?)(?:  +(\S.*))?$")
COLUMN = 36  # of the blank behind an option that leaves room for no more (cli/frame/help.c)
SEE = {"craft-broker": ["craft-controller(8)"], "craft-controller": ["craft-broker(8)"]}


@dataclass
class Help:
    """What --help has printed, in its parts."""

    usage: str = ""
    about: list[str] = field(default_factory=list)
    options: list[tuple[str, list[str]]] = field(default_factory=list)
    examples: list[str] = field(default_factory=list)


def ask(command: list[str]) -> str:
    run = subprocess.run([*command, "--help"], capture_output=True, text=True, check=True)
    return run.stdout


def parse(text: str) -> Help:
    lines = text.rstrip("\n").split("\n")
    found = Help(usage=lines[0].removeprefix("usage: "))
    in_examples = False
    for line in lines[1:]:
        if re.fullmatch(r"Examples?:", line):
            in_examples = True
        elif in_examples:
            found.examples.append(line.removeprefix("  "))
        elif line == "Options:":
            continue
        elif option := OPTION.match(line):
            name, text = option[1], option[2]
            if text is None and line[COLUMN:COLUMN + 1] == " ":
                name, text = line[2:COLUMN], line[COLUMN + 1:]
            found.options.append((name, [text] if text else []))
        elif found.options and line.startswith("   "):
            found.options[-1][1].append(line.strip())
        else:
            found.about.append(line)
    return found


def roff(text: str) -> str:
    """Text that stays text: no character of it is an order to the formatter."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text.startswith((".", "'")) else text


def verbatim(lines: list[str]) -> list[str]:
    return [".PP", ".nf", ".RS", *map(roff, lines), ".RE", ".fi"]


def page(name: str, section: int, version: str, about: str, text: Help) -> str:
    out = [f'.TH "{roff(name.upper())}" "{section}" "" "craft {version}" "craft"',
           ".SH NAME", f"{roff(name)} \\- {roff(about)}",
           ".SH SYNOPSIS", ".B " + roff(text.usage), ".SH DESCRIPTION"]
    for line in text.about:
        out.append(".br" if line.startswith("  ") else "")
        out.append(roff(line.strip()) if line else ".PP")
    if text.options:
        out.append(".SH OPTIONS")
        for option, lines in text.options:
            out += [".TP", ".B " + roff(option), *map(roff, lines)]
    if text.examples:
        out += [".SH EXAMPLES", *verbatim(text.examples)]
    others = SEE.get(name, ["craft(1)"] if name != "craft" else
                     ["craft-broker(8)", "craft-controller(8)"])
    out += [".SH SEE ALSO", ", ".join(map(roff, others))]
    return "\n".join(line for line in out if line) + "\n"


def commands(overview: str) -> dict[str, str]:
    """The commands that `craft --help` lists, each with its sentence."""
    found = {}
    for line in overview.split("\n"):
        if row := re.match(r"  ([a-z-]+(?: [a-z-]+)*)(?: \S*[^a-z\s-]\S*)*  +(\S.*)$", line):
            found[row[1]] = row[2]
    return found


def main() -> None:
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    programs, to = sys.argv[1:]
    os.makedirs(to, exist_ok=True)
    craft = os.path.join(programs, "craft")
    version = subprocess.run([craft, "--version"], capture_output=True, text=True,
                             check=True).stdout.split()[1]

    def write(name: str, section: int, about: str, text: Help) -> None:
        with open(os.path.join(to, f"{name}.{section}"), "w", encoding="utf-8") as file:
            file.write(page(name, section, version, about, text))

    overview = ask([craft])
    known = commands(overview)
    whole = Help(usage="craft COMMAND [OPTIONS]",
                 about=["Each command has its own page, such as craft-topic-create(1).", "",
                        "Exit codes: 0 success, 1 failure, 2 usage error."],
                 options=[(name, [about]) for name, about in known.items()])
    write("craft", 1, "the command line of an event-streaming cluster", whole)
    for name, about in known.items():
        write("craft-" + name.replace(" ", "-"), 1, about, parse(ask([craft, *name.split()])))
    for name in DAEMONS:
        text = parse(ask([os.path.join(programs, name)]))
        write(name, 8, next(line for line in text.about if line).rstrip("."), text)


if __name__ == "__main__":
    main()
