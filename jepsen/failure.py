"""Failures of the harness itself. They say nothing about the cluster, so they end in one line and
the status "unknown". Python's own status for them, 1, would mean INVALID."""
import contextlib
import os
import signal
import sys
import threading
import traceback
from collections.abc import Callable

from paths import COMMAND, ROOT

UNKNOWN = 2
STOPPED = (128 + signal.SIGINT, 128 + signal.SIGTERM)  # exit statuses after a request to stop
of_threads: list[BaseException] = []


class Unusable(Exception):
    """The test cannot begin or continue; the text tells the user why."""


def describe(error: BaseException) -> str:
    """An unexpected error also names the last line of the harness that it came through."""
    if isinstance(error, (Unusable, SystemExit)):
        return str(error)
    places = [f" ({os.path.relpath(frame.filename, ROOT)}:{frame.lineno})"
              for frame in traceback.extract_tb(error.__traceback__)
              if frame.filename.startswith(ROOT)]
    return f"the harness failed: {type(error).__name__}: {error}{''.join(places[-1:])}"


def note_thread(ended: threading.ExceptHookArgs) -> None:
    of_threads.append(ended.exc_value or ended.exc_type())


def check_threads() -> None:
    """Raises what has ended a thread. That may have left a fault on, or missed a leader change."""
    if of_threads:
        raise of_threads[0]


def status_of(body: Callable[[], int]) -> int:
    """The exit status of a process that runs body. Never raises, and flushes the output."""
    threading.excepthook = note_thread
    try:
        return body()
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    except BaseException as error:
        if isinstance(error, SystemExit) and error.code in (0, UNKNOWN, *STOPPED):
            return int(error.code or 0)
        with contextlib.suppress(OSError):
            print(f"{COMMAND}: {describe(error)}", file=sys.stderr)
        return UNKNOWN
    finally:
        for stream in sys.stdout, sys.stderr:
            with contextlib.suppress(OSError):
                stream.flush()
