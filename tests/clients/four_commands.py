"""The lines of docs/migration/migrate-at-once.md, run as written on each machine of a site."""
from __future__ import annotations

import ctypes
import fcntl
import os
import re
import subprocess
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from typing import TypeVar

from kafka_site import OVERRIDE, Site

from lib import ROOT  # isort: skip (kafka_site.py finds it)
from migration import AT_ONCE, blocks_of  # isort: skip
from harness.machine import Machine  # isort: skip

T = TypeVar("T")
STEP = re.compile(r"^ *\d+\.\d s  (\w+): ")
PAGE_BYTES = 4096


def line(beginning: str, page: str | None = None) -> str:
    """The first command on the page that begins so, without its comment."""
    blocks = blocks_of(os.path.join(ROOT, page) if page else AT_ONCE)
    joined = "".join(blocks).replace("\\\n", "")
    lines = [text.split("  #")[0].strip() for text in joined.split("\n")]
    return next(text for text in lines if text.startswith(beginning))


def on_all(site: Site, job: Callable[[Machine], T]) -> list[T]:
    """At the same time. The first failure is raised without waiting for the other machines, which
    may wait for the failed one forever."""
    pool = ThreadPoolExecutor(len(site.machines))
    try:
        futures = [pool.submit(job, machine) for machine in site.machines]
        for future in wait(futures, return_when=FIRST_EXCEPTION).done:
            future.result()
        return [future.result() for future in futures]
    finally:
        pool.shutdown(wait=False)


def follow(machine: Machine, command: str,
           at_step: Callable[[str, subprocess.Popen[bytes]], None] = lambda *_: None) -> int:
    """Runs a command that prints steps, and returns its exit status. Its output is appended to the
    machine's file `.commands.log`.

    `at_step` is called for each line of a step, and the command cannot get past its next line
    meanwhile: its output is a pipe for one line, which tee(2) shows without removing it."""
    source, sink = os.pipe2(os.O_DIRECT | os.O_CLOEXEC)
    fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, PAGE_BYTES)
    shown, show = os.pipe()
    with open(f"{machine.dir}.commands.log", "ab", buffering=0) as log:
        log.write(f"$ {command}\n".encode())
        process = machine.launch(["bash", "-c", f"exec {command}"], stdout=sink, stderr=log)
        os.close(sink)
        while ctypes.CDLL(None).tee(source, show, ctypes.c_size_t(PAGE_BYTES), 0) > 0:
            text = os.read(shown, PAGE_BYTES)
            log.write(text)
            if step := STEP.match(text.decode()):
                at_step(step[1], process)
            os.read(source, PAGE_BYTES)
    for descriptor in source, shown, show:
        os.close(descriptor)
    return process.wait()


def together(site: Site, beginning: str, more: str = "") -> None:
    def run(machine: Machine) -> None:
        status = follow(machine, f"{line(beginning)} {more}")
        assert status == 0, f"{beginning}: exit {status}; see {machine.dir}.commands.log"
    on_all(site, run)


def prepare(site: Site) -> None:
    """The days before."""
    for machine in site.machines:
        machine.shell(line("craft migrate plan"))
        machine.shell(f"grep -x {OVERRIDE} /etc/craft/broker-{machine.number}.properties")
        machine.shell(line("systemctl enable --now craft-controller@")
                      .replace("3001", str(3000 + machine.number)))


def rehearse(machine: Machine) -> str:
    """Returns its line about the pause."""
    said = machine.shell(line("craft migrate rehearse"))
    assert not os.listdir(machine.path("/var/tmp")), "the scratch directory is left"
    return next(text for text in said.splitlines() if text.startswith("Expected pause"))


def there(site: Site) -> None:
    together(site, "craft migrate run")
    assert not site.runs_kafka()


def back(site: Site) -> None:
    together(site, "craft migrate rollback", f"--override {OVERRIDE}")
    assert site.runs_kafka()


def finalize(site: Site) -> None:
    """Then there is no way back, and ZooKeeper is not needed."""
    site.machines[1].shell(line("craft migrate finalize"))
    assert "finalized" in site.machines[0].shell(line("craft migrate rollback"), status=1)
    assert "highest level already" in site.craft("feature", "upgrade", "--latest")
    for machine in site.ensemble:
        machine.units["zookeeper"].stop()
    assert not site.runs_kafka()
