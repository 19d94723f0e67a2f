#!/usr/bin/python3
"""Compares the events that the programs log at ERROR with the rows of docs/reference/errors.md.
An event is `module: text`, as it stands in the log. A call that may log at ERROR must spell out its
level and its event, so that this check can read them."""
import re
from collections.abc import Iterator

from tree import HIDDEN, Report, read, tracked

PAGE = "docs/reference/errors.md"
ROW = re.compile(r"^\| `([^`]+)` \|(.*)\|$", re.M)
SKIPPED = ("tests/", "lib/base/log.c", "lib/base/log.h")

STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(rf"{HIDDEN.pattern}|\w+|\S", re.S)
# The place of the level among each function's arguments; the module and the event follow it.
LEVEL_AT = {"log_error": None, "LOG_AT": 1, "log_line": 1, "log_to_stderr": 1}
WHOLE_LINE = re.compile(r'"ERROR (\w+: [^"=]+?)(?: \w+=|")')
# These uses of the level log nothing: an index into a table, a sink's threshold, and a query.
HARMLESS = re.compile(r"(?:\[|\bstruct log \w+ = \{ \. level =|\blog_wants \([^()]*,) LOG_ERROR\b")
MENTION = re.compile(r"\b(?:log_error|LOG_ERROR)\b")


def arguments(tokens: list[str], opening: int) -> list[str]:
    """Returns the arguments of the call whose parenthesis is at `opening`, with spaced tokens."""
    found: list[list[str]] = [[]]
    depth = 0
    for token in tokens[opening + 1:]:
        depth += (token in ("(", "{")) - (token in (")", "}"))
        if depth < 0:
            break
        if depth == 0 and token == ",":
            found.append([])
        else:
            found[-1].append(token)
    return [" ".join(argument) for argument in found]


def texts(argument: str, level: str) -> list[str]:
    """Returns what a literal, or a choice of two, says at ERROR; nothing for other expressions."""
    literal = rf"{STRING}(?: {STRING})*"
    if choice := re.fullmatch(rf"([^?]+) \? ({literal}) : ({literal})", argument):
        branches = [choice[2], choice[3]]
        if levels := re.fullmatch(rf"{re.escape(choice[1])} \? (\w+) : (\w+)", level):
            branches = [text for text, at in zip(branches, levels.groups(), strict=True)
                        if at == "LOG_ERROR"]
    else:
        branches = [argument] if re.fullmatch(literal, argument) else []
    return ["".join(part[1:-1] for part in re.findall(STRING, text)) for text in branches]


def events_in(report: Report, path: str, source: str) -> Iterator[str]:
    """Yields a file's events, and reports each use of ERROR whose event it cannot read."""
    tokens = [token for token in TOKEN.findall(source) if not token.startswith(("/*", "//"))]
    code = " ".join(token for token in tokens if token[0] not in "\"'")
    unread = len(MENTION.findall(HARMLESS.sub("", code)))
    for i, name in enumerate(tokens):
        if name not in LEVEL_AT or tokens[i + 1] != "(":
            continue
        given, at = arguments(tokens, i + 1), LEVEL_AT[name]
        level, rest = ("LOG_ERROR", given[1:]) if at is None else (given[at], given[at + 1:])
        if not MENTION.search(level):
            continue
        if name == "log_to_stderr":
            events = WHOLE_LINE.findall(" ".join(tokens))
        else:
            events = [f"{module}: {text}" for module in texts(rest[0], level)
                      for text in texts(rest[1], level)]
        unread -= bool(events)
        yield from events
    if unread > 0:
        report.error(path, "may log at ERROR with a computed level or event; name both in the call")


def main() -> None:
    report = Report("error events")
    logged: dict[str, str] = {}
    for path in tracked(".c", ".cc", ".cpp", ".h", ".inc"):
        if not path.startswith(SKIPPED) and MENTION.search(source := read(path) or ""):
            logged |= dict.fromkeys(events_in(report, path, source), path)
    listed: set[str] = set()
    for event, cells in ROW.findall(read(PAGE) or ""):
        if event in listed:
            report.error(PAGE, f"`{event}` has two rows")
        elif event not in logged:
            report.error(PAGE, f"`{event}` is not logged at ERROR")
        elif [bool(cell.strip()) for cell in cells.split("|")] != [True, True]:
            report.error(PAGE, f"`{event}` must say whether data is at risk, and what to do")
        listed.add(event)
    for event in sorted(logged.keys() - listed):
        report.error(logged[event], f"`{event}` has no row in {PAGE}")
    report.finish(f"{len(logged)} events")


if __name__ == "__main__":
    main()
