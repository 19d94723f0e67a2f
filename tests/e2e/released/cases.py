"""Test cases for the files and the programs of releases."""
import os
from collections.abc import Callable, Iterable
from typing import Any

from lib import Skip, case
from released.builds import LAST, bin_of

Case = Callable[..., None]


def case_for(commits: Iterable[str]) -> Callable[[Case], None]:
    """One case for each of these releases. Its last argument is the commit."""
    def add(function: Case, commit: str) -> None:
        def run(*cluster: Any) -> None:
            function(*cluster, commit)
        run.__name__ = f"{function.__name__}_{commit}"
        case(run)

    def add_all(function: Case) -> None:
        for commit in commits:
            add(function, commit)
    return add_all


def case_with_last_release(function: Case) -> None:
    """A case that runs the programs of the last release. Its last argument is the commit."""
    def run(*arguments: Any) -> None:
        if not os.path.isdir(bin_of(LAST)):
            raise Skip(f"tests/e2e/released/builds.py has not built {LAST}")
        function(*arguments)
    run.__name__ = function.__name__
    case_for([LAST])(run)
