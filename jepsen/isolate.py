"""A world of its own for a test: processes, mounts and network devices that end with it.

The kernel cleans up. When the first process of a PID namespace ends, by kill -9 or any other way,
all others in it are killed; the mounts and the network namespaces that only they used are gone with
them, and so are the loop devices behind the mounts. Nothing can be left behind, and runs beside
each other do not see each other.
"""
import ctypes
import os
import signal
import subprocess
import sys
from collections.abc import Callable

from failure import status_of

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x00020000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1
# Only this world sees what is mounted here: disks, network namespaces. A test without namespaces
# sets it to a temporary directory.
scratch_root = "/run"


def scratch(*parts: str) -> str:
    """A path for files that are removed when the test ends."""
    return os.path.join(scratch_root, *parts)


def must(*command: str, text: str | None = None) -> str:
    """The output of a command that has to succeed."""
    run = subprocess.run(command, input=text, capture_output=True, text=True)
    if run.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {run.stderr.strip() or run.returncode}")
    return run.stdout


def why_not() -> str | None:
    """Why no world can be made here; None when one can."""
    if os.geteuid() != 0:
        return "namespaces, file systems and a network of its own need root"
    if subprocess.run(["unshare", "--mount", "--pid", "--net", "--fork", "true"],
                      capture_output=True).returncode != 0:
        return "this machine does not allow namespaces (in a container? it needs --privileged)"
    return None


def stand_by(child: int) -> int:
    """The exit status of a child that gets the requests to stop, too."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # a terminal sends it to the child as well
    signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGTERM))
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    return status if status >= 0 else 128 - status


def fork_that_dies_with_us(libc: ctypes.CDLL) -> int:
    """Like fork; the child is killed when this process ends."""
    alive, parent = os.pipe()
    child = os.fork()
    if child:
        os.close(alive)
        return child  # the pipe stays open as long as this process lives
    os.close(parent)
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    os.set_blocking(alive, False)
    try:
        os.read(alive, 1)
        os._exit(1)  # it ended before it could take us with it
    except BlockingIOError:
        os.close(alive)
    return 0


def furnish() -> None:
    must("mount", "--make-rprivate", "/")
    must("mount", "-t", "proc", "proc", "/proc")
    must("mount", "-t", "tmpfs", "-o", "size=90%", "jepsen", scratch())


def run(body: Callable[[], int]) -> int:
    """The exit status of body, which runs as the first process of new namespaces."""
    sys.stdout.flush()
    libc = ctypes.CDLL(None, use_errno=True)
    outer = fork_that_dies_with_us(libc)
    if outer:
        return stand_by(outer)

    def enter() -> int:
        if libc.unshare(CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "no namespaces can be made")
        first = fork_that_dies_with_us(libc)
        if first:
            return stand_by(first)
        signal.signal(signal.SIGTERM, lambda *_: os._exit(128 + signal.SIGTERM))
        furnish()
        return body()
    os._exit(status_of(enter))
