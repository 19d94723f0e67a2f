#!/usr/bin/python3
"""No file needs itself by way of many others (objects of V=opt, built before).

A source and the header of its name are one file here. It needs those that it includes and those
whose functions it calls. A public header belongs to its folder or room and stands for itself, since
whoever works in there includes it. Files that need each other in a circle can only be understood
and changed together; three may, more must not.

    scripts/circles.py [FOLDER]    names the small ones in that folder or room, too
"""
import os
import sys

from layers import INCLUDE, ROOF, ROOMS
from layers import folder_of, header_path, is_public, layered_files, room_of
from purity import is_undefined, objects_of_sources, symbols
from tree import Report, read

Graph = dict[str, set[str]]  # whom each file needs

CIRCLE_MAX = 3


def is_manual(path: str) -> bool:
    """Is that a public header?"""
    place = room_of(path) or folder_of(path)
    return is_public(place, os.path.relpath(path, place))


def unit_of(path: str) -> str:
    return path if path.endswith(".h") and is_manual(path) else os.path.splitext(path)[0]


def included(paths: list[str]) -> Graph:
    """{unit: units that it includes}"""
    known = set(paths)
    graph: Graph = {unit_of(path): set() for path in paths}
    for path in paths:
        headers = {header_path(name) for _, name in INCLUDE.findall(read(path) or "")}
        graph[unit_of(path)] |= {unit_of(header) for header in headers & known}
    return graph


def called(graph: Graph) -> None:
    """Adds whose functions each file calls."""
    table = symbols(objects_of_sources())
    # The product's files come last, so that a weak function is not taken for the simulator's.
    names = sorted(table, key=lambda name: not name.startswith("tests/"))
    home = {symbol: name[:-2] for name in names
            for symbol, kind, _ in table[name] if kind.isupper() and kind != "U"}
    for name, entries in table.items():
        needs = graph.setdefault(name[:-2], set())
        needs |= {home[symbol] for symbol, kind, _ in entries
                  if is_undefined(kind) and symbol in home}


def circles(graph: Graph) -> list[list[str]]:
    """Sets of files that all need each other (Tarjan, without recursion)."""
    index: dict[str, int] = {}
    low: dict[str, int] = {}
    stack: list[str] = []
    on_stack: set[str] = set()
    found: list[list[str]] = []
    for root in sorted(graph):
        work = [] if root in index else [(root, iter(sorted(graph[root])))]
        while work:
            unit, rest = work[-1]
            if unit not in index:
                index[unit] = low[unit] = len(index)
                stack.append(unit)
                on_stack.add(unit)
            for other in rest:
                if other not in index:
                    work.append((other, iter(sorted(graph.get(other, ())))))
                    break
                if other in on_stack:
                    low[unit] = min(low[unit], index[other])
            else:
                work.pop()
                if work:
                    low[work[-1][0]] = min(low[work[-1][0]], low[unit])
                if low[unit] == index[unit]:
                    at = stack.index(unit)
                    found.append(sorted(stack[at:]))
                    on_stack -= set(stack[at:])
                    del stack[at:]
    return [circle for circle in found if len(circle) > 1]


def check_store_calls(report: Report, graph: Graph) -> None:
    """log.h and log_private.h declare functions of several layers, so includes do not show it."""
    for unit, needs in sorted(graph.items()):
        room = room_of(unit)
        for other in sorted(needs) if room.startswith("lib/store/") else ():
            if folder_of(other) == "lib/store" and not other.endswith(".h") and \
                    room_of(other) != room and ROOMS.get(room_of(other), ROOF) >= ROOMS[room]:
                report.error(unit + ".c", f"calls {other}.c, which is not in a lower layer")


def main() -> None:
    report = Report("circles")
    paths = layered_files()
    graph = included(paths)
    called(graph)
    check_store_calls(report, graph)
    for circle in sorted(circles(graph), key=len, reverse=True):
        place = room_of(circle[0]) or folder_of(circle[0] + ".c")
        if len(circle) > CIRCLE_MAX:
            report.error(place, f"{len(circle)} files need each other: {', '.join(circle)}")
        elif sys.argv[1:] == [place]:
            print(f"{place}: {', '.join(circle)}")
    report.finish(f"{len(graph)} files")


if __name__ == "__main__":
    main()
