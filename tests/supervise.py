#!/usr/bin/python3
"""Runs a program for a limited time, and ends every process that it leaves behind.

    tests/supervise.py [--own-network] [--computes] [--yield SECONDS] SECONDS REPORT COMMAND…

The daemons of a test belong to nobody when the script that started them has ended. Here they become
children of this process, whatever their session or group, and it ends when they have. REPORT gets a
line of JSON: the exit status (null: out of time), the processor seconds that all of them took, and
how many were left behind. The program gets SIGTERM when its time is up or when this process gets a
signal, and 30 s to clean up.

--own-network: in a network namespace that has only a loopback device. The user stays the same.
--computes: the time that the program waits for a core does not count. Its time is up once its CPU
time and the time in which none of its threads could run add up to SECONDS, so a hung one ends too.
--yield: for its first SECONDS the program gets only the CPU time that others leave (nice 19). Then
it has its fair share again, so that it cannot starve until a deadline. This needs the kernel's
autogroups: unlike the nice value of a process, that of a session can be restored by any user.
"""
import contextlib
import ctypes
import fcntl
import json
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import time

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
GRACE_S = 30
SAMPLE_S = 1


def enter_own_network() -> None:
    """Anybody but root needs a user namespace for it, whose rights the program does not inherit."""
    user, group = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)):
        sys.exit("unshare: " + os.strerror(ctypes.get_errno()))
    if user:
        for name, text in (("uid_map", f"{user} {user} 1"), ("setgroups", "deny"),
                           ("gid_map", f"{group} {group} 1")):
            with open("/proc/self/" + name, "w", encoding="ascii") as file:
                file.write(text)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def stats(folder: str = "/proc") -> dict[int, list[str]]:
    """Returns the fields of each process or thread in the folder, from its state on."""
    found = {}
    with contextlib.suppress(OSError):
        for name in filter(str.isdigit, os.listdir(folder)):
            with contextlib.suppress(OSError), \
                    open(f"{folder}/{name}/stat", encoding="utf-8", errors="replace") as file:
                found[int(name)] = file.read().rpartition(")")[2].split()
    return found


class Family:
    """The program and all that descends from it."""

    def __init__(self, command: list[str]) -> None:
        libc = ctypes.CDLL(None)
        libc.prctl(PR_SET_CHILD_SUBREAPER, 1)
        libc.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
        self.news, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.set_wakeup_fd(wakeup, warn_on_full_buffer=False)
        self.stopping = False
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            signal.signal(number, self.stop)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        self.cpu_s = 0.0
        self.status: int | None = None
        # Not every build of Python has posix_spawn(setsid=True). A discarded Popen would reap it.
        self.process = subprocess.Popen(command, start_new_session=True, restore_signals=False)
        self.program = self.process.pid

    def stop(self, *_: object) -> None:
        self.stopping = True

    def set_nice(self, nice: int) -> None:
        """Sets the priority of the program's session. Except for root, the kernel accepts one
        such change in 100 ms from the whole machine: only a return to 0 waits for its turn."""
        while self.status is None:
            try:
                with open(f"/proc/{self.program}/autogroup", "w", encoding="ascii") as file:
                    file.write(str(nice))
            except OSError as error:
                if isinstance(error, BlockingIOError) and nice == 0:
                    time.sleep(0.05)
                    continue
            return

    def reap(self) -> bool:
        """Takes note of everybody who has ended; False when nobody is left."""
        while True:
            try:
                pid, status, usage = os.wait4(-1, os.WNOHANG)
            except ChildProcessError:
                return False
            if pid == 0:
                return True
            self.cpu_s += usage.ru_utime + usage.ru_stime
            if pid == self.program:
                self.status = os.waitstatus_to_exitcode(status)

    def wait(self, seconds: float) -> bool:
        """True when the program has ended in time, and nobody asks to stop."""
        deadline = time.monotonic() + seconds
        while self.reap() and self.status is None and not self.stopping:
            left = deadline - time.monotonic()
            if left <= 0:
                return False
            if select.select([self.news], [], [], left)[0]:
                os.read(self.news, 4096)
        return self.status is not None

    def sample(self) -> tuple[float, bool]:
        """Returns the CPU time so far, and whether a thread runs or waits for a core."""
        processes, members = stats(), [os.getpid()]
        for parent in members:
            members += [pid for pid, fields in processes.items() if int(fields[1]) == parent]
        ticks = sum(int(each) for pid in members[1:] for each in processes[pid][11:15])
        states = {each[0] for pid in members[1:] for each in stats(f"/proc/{pid}/task").values()}
        return self.cpu_s + ticks / os.sysconf("SC_CLK_TCK"), "R" in states

    def wait_while_computing(self, seconds: float) -> bool:
        """Like wait(), but it counts only CPU time and blocked time."""
        blocked_s = 0.0
        while not self.wait(SAMPLE_S):
            cpu_s, is_runnable = self.sample()
            blocked_s += 0 if is_runnable else SAMPLE_S
            if self.stopping or cpu_s + blocked_s >= seconds:
                return False
        return True

    def children(self) -> list[int]:
        return [pid for pid, (state, parent, *_) in stats().items()
                if int(parent) == os.getpid() and state != "Z"]

    def end(self) -> int:
        """Kills who is left, and whose parents that were; how many."""
        killed = set()
        while self.reap():
            for pid in self.children():
                killed.add(pid)
                os.kill(pid, signal.SIGKILL)
            select.select([self.news], [], [], 0.05)
        return len(killed)


def main() -> None:
    words = sys.argv[1:]
    if words[0] == "--own-network":
        enter_own_network()
        del words[0]
    if computes := words[0] == "--computes":
        del words[0]
    yield_s = 0.0
    if words[0] == "--yield":
        yield_s = float(words[1])
        del words[:2]
    seconds, report, command = float(words[0]), words[1], words[2:]
    family = Family(command)
    if yield_s:
        family.set_nice(19)
        family.wait(yield_s)
        family.set_nice(0)
    in_time = family.wait_while_computing(seconds) if computes else family.wait(seconds - yield_s)
    if not in_time:
        os.killpg(family.program, signal.SIGTERM)
        family.stopping = False
        family.wait(GRACE_S)
    left = family.end()
    with open(report, "w", encoding="utf-8") as file:
        json.dump({"status": family.status if in_time else None,
                   "cpu_s": round(family.cpu_s, 2), "left": left}, file)


if __name__ == "__main__":
    main()
