"""Compares the results of Kafka's tests with expected_failures.txt."""
from dataclasses import dataclass
from fnmatch import fnmatchcase

REASONS = ("internals", "plug-in", "wording", "deliberate")
SOMETIMES = " (sometimes)"  # after a test in which chance decides whether the difference shows


@dataclass
class Result:
    test: str  # package.Class#method, and #N for the Nth set of parameters
    status: str  # passed, failed, crashed; skipped if it is disabled or uses no node
    why: str = ""


def matches(test: str, pattern: str) -> bool:
    """A pattern may omit the package, the method and the number, and may contain * and [12]."""
    return fnmatchcase(f".{test}#", f"*.{pattern}#*")


class Expected:
    def __init__(self, text: str) -> None:
        self.reasons: dict[str, str] = {}  # by pattern
        self.by_chance: set[str] = set()
        reason = ""
        for line in text.splitlines():
            if line.startswith(" ") and reason:
                pattern = line.removesuffix(SOMETIMES).strip()
                self.reasons[pattern] = reason
                if line.endswith(SOMETIMES):
                    self.by_chance.add(pattern)
            elif line and not line.startswith("#"):
                reason, _, explanation = line.partition(": ")
                if reason not in REASONS or not explanation:
                    raise ValueError(f"expected `REASON: explanation`, but found: {line}")

    def reason(self, result: Result) -> str | None:
        return next((reason for pattern, reason in self.reasons.items()
                     if matches(result.test, pattern)), None)

    def surprise(self, result: Result) -> str | None:
        """Why the result fails the run. No entry excuses a crash."""
        is_listed = self.reason(result) is not None
        if result.status == "crashed" or (result.status == "failed" and not is_listed):
            return f"{result.status.upper()}  {result.test}: {result.why}"
        may_pass = any(matches(result.test, pattern) for pattern in self.by_chance)
        if result.status == "passed" and is_listed and not may_pass:
            return f"UNEXPECTED PASS  {result.test}"
        return None

    def unused(self, results: list[Result]) -> list[str]:
        failed = [result.test for result in results if result.status == "failed"]
        return [pattern for pattern in self.reasons if pattern not in self.by_chance
                and not any(matches(test, pattern) for test in failed)]
