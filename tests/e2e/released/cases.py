"""Test cases that run the programs of a release."""
import os
from collections.abc import Callable
from typing import Any

from lib import Skip, case
from released.builds import TESTED, bin_of


def case_with(*commits: str) -> Callable[[Callable[..., None]], None]:
    """One case for each of these releases that is tested. Its last argument is the commit."""
    def add(function: Callable[..., None], commit: str) -> None:
        def run(*cluster: Any) -> None:
            if not os.path.isdir(bin_of(commit)):
                raise Skip(f"tests/e2e/released/builds.py has not built {commit}")
            function(*cluster, commit)
        run.__name__ = f"{function.__name__}_{commit}"
        case(run)

    def add_all(function: Callable[..., None]) -> None:
        for commit in commits:
            if commit in TESTED:
                add(function, commit)
    return add_all
