"""What a site is, and the default one: local network namespaces."""
import argparse
from collections.abc import Callable

import isolate
from admin_trial import AdminTrial
from blackout_trial import BlackoutTrial
from features import Control
from lasting import kinds
from lasting.trial import LastingTrial
from nemesis import FAMILIES, NAMED_ONLY
from trial import Options, Trial


class Site:
    where = "in local namespaces"  # for messages
    without_nemesis = "no faults"  # likewise
    families = FAMILIES | NAMED_ONLY  # the faults that it has
    control = Control.MACHINES  # says which features a test can have
    own_options: tuple[str, ...] = ()  # refused on all other sites
    refused_options: tuple[str, ...] = ()

    def __init__(self, arguments: argparse.Namespace) -> None:
        """Checks the command line, before any test. Raises Unusable."""

    def run(self, body: Callable[[], int]) -> int:
        """The exit status of one test. Nothing that it started outlives it."""
        return isolate.run(body)

    def trial(self, options: Options) -> Trial:
        """Called within run()."""
        if "admin" in options.nemesis:
            return AdminTrial(options)
        if "blackout" in options.nemesis:
            return BlackoutTrial(options)
        return LastingTrial(options) if options.profile == kinds.PROFILE else Trial(options)
