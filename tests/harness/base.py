"""Where programs and results are, and waiting."""
import os
import shutil
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.path.abspath(os.environ.get("CRAFT_BIN", os.path.join(ROOT, "build/bin")))
SCRIPT = os.path.splitext(os.path.basename(sys.argv[0]))[0]
DIR = os.environ.get("CRAFT_TEST_DIR", os.path.join(ROOT, "build/test/e2e", SCRIPT))
KAFKA_TOOL = os.path.join(ROOT, "scripts/kafka-tool.sh")
EXTERNAL = os.environ.get("CRAFT_BOOTSTRAP")
SKIPPED = 77


def fresh_dir(name: str) -> str:
    path = os.path.join(DIR, name)
    shutil.rmtree(path, ignore_errors=True)
    os.makedirs(path)
    return path


def wait_for(condition: Callable[[], Any], deadline_s: float, what: str) -> Any:
    """The first true value of condition(); fails when there is none in time. Errors count as false
    meanwhile: a cluster that changes may refuse for a moment."""
    deadline = time.monotonic() + deadline_s
    last = None
    pause_s = 0.01
    while True:
        try:
            value = condition()
            if value:
                return value
        except AssertionError:
            raise
        except Exception as error:  # any client library's
            last = error
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {deadline_s} s: {what}" +
                                 (f" (last: {last!r})" if last else ""))
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 0.1)
