"""The disks of a run: a small ext4 for each node, in memory, that can lose its power, fill or die.

The file systems are real ones on loop devices, so a node meets what the kernel does: ENOSPC, EIO,
and after a power cut a journal that is replayed while what was not synced is gone.
"""
import errno
import fcntl
import os
import shutil
import struct

from isolate import must, scratch

# Stops all input and output of an ext4; flag 2: what is not in the journal yet never will be.
EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
BALLAST = "jepsen-ballast"


def why_not() -> str | None:
    """Tries a disk; says why there can be none."""
    try:
        probe = Disk("probe", 256)
        probe.stop()
        probe.restart()
        must("umount", probe.path)
        return None
    except (RuntimeError, OSError) as error:
        return f"no ext4 on a loop device: {error}"
    finally:
        shutil.rmtree(scratch("disks", "probe"), ignore_errors=True)


class Disk:
    """real: False on machines that cannot mount one; then it is a directory, and has no faults."""

    def __init__(self, name: str, megabytes: int, real: bool = True) -> None:
        self.image = scratch("disks", f"{name}.img")
        self.path = scratch("disks", name)
        os.makedirs(self.path)
        if not real:
            return
        with open(self.image, "wb") as image:
            image.truncate(megabytes << 20)
        # Inodes for hundreds of partitions; no blocks kept for root, or a full disk is not full.
        must("mkfs.ext4", "-q", "-F", "-m", "0", "-N", "16384", "-J", "size=16",
             "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", self.image)
        self.mount()

    def erase(self) -> None:
        """All files are gone."""
        for name in os.listdir(self.path):
            path = os.path.join(self.path, name)
            if os.path.isdir(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)

    def mount(self) -> None:
        must("mount", "-o", "loop", self.image, self.path)

    def stop(self) -> None:
        """The disk has no power: what was not synced is gone, and every call fails with EIO."""
        directory = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(directory)

    def restart(self) -> None:
        """Power is back. Nobody may have a file open on it."""
        must("umount", self.path)
        self.mount()

    def fill(self) -> None:
        """Takes all the room that is left."""
        with open(os.path.join(self.path, BALLAST), "wb") as ballast:
            taken, piece = 0, 1 << 30
            while piece >= 4096:
                try:
                    os.posix_fallocate(ballast.fileno(), taken, piece)
                    taken += piece
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    piece //= 2

    def empty(self) -> None:
        try:
            os.unlink(os.path.join(self.path, BALLAST))
        except FileNotFoundError:
            pass
