"""Crashes a node, and resolves the stack that it prints as the troubleshooting page says."""
import os
import re
import resource
import signal
import subprocess

from harness.node import Node

# The nodes inherit this, so that their crashes leave no core dumps.
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def functions_in(log: str, program: str) -> list[str]:
    """The names in the stack of a crash report; `program` is the file that crashed."""
    assert re.search(r'Z ERROR crash: fatal signal .* version="\d+\.\d+\.\d+ \(commit ', log), log
    offsets = re.findall(os.path.basename(program) + r"\(\+(0x\w+)", log)
    assert offsets, log
    lines = subprocess.check_output(["addr2line", "-fie", program, *offsets], text=True)
    return lines.splitlines()[::2]


def check_crash_report(node: Node, program: str) -> None:
    """Aborts a running program."""
    node.send_signal(signal.SIGABRT)
    names = functions_in(node.exits(-signal.SIGABRT), program)
    assert "on_fatal_signal" in names and {"main", "daemon_main"} & set(names), names
