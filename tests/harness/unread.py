"""Options that a command was given and never read.

The sanitized `craft` appends them to the file that CRAFT_UNREAD_OPTIONS names, but only when the
command succeeds. They fail the tests of the command line; other tests print them."""
import os
from pathlib import Path

from harness.base import DIR, SCRIPT

REPORT = Path(DIR, "unread-options")
STRICT = {"test_names", "test_cli_golden", "test_cli_admin"}
# Options that rightly have no effect in some calls, and why.
EXPECTED = {
    "cluster start --quiet": "a single node starts without output",
    "broker log-dirs --partitions": "--topic implies it",
    "kafka-configs --entity-name": "--describe takes the first name of a type, as Kafka's does",
    "kafka-console-producer --topic": "the input is empty",
    "kafka-consumer-groups --bootstrap-server": "--validate-regex needs no cluster",
}


def begin() -> None:
    REPORT.unlink(missing_ok=True)
    os.environ["CRAFT_UNREAD_OPTIONS"] = str(REPORT)


def check() -> bool:
    """Prints the unexpected ones; False if they fail this test."""
    found = set(REPORT.read_text().splitlines()) - set(EXPECTED) if REPORT.exists() else set()
    for line in sorted(found):
        print(f"{'FAIL' if SCRIPT in STRICT else 'note'}: given and never read: {line}")
    return not found or SCRIPT not in STRICT
