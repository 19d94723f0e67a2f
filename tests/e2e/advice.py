"""The commands that craft advises, so that a test can run them as they are printed."""
from __future__ import annotations

import re


def advised(said: str) -> list[str]:
    """Returns those in backquotes that act on the cluster, in their order."""
    return re.findall(r"`(craft (?:broker|partition|topic) [^`]+)`", said)
