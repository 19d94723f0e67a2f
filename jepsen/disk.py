"""The disks of a run: a small ext4 or XFS for each node, in memory, that can lose power or fill.

The file systems are real ones on loop devices, so a node meets what the kernel does: ENOSPC, EIO,
and after a power cut a journal that is replayed while what was not synced is gone.
"""
import contextlib
import errno
import fcntl
import os
import shutil
import struct
from collections.abc import Iterator

from failure import Unusable
from isolate import must, scratch

# Stops all input and output of ext4 or XFS; flag 2: what is not in the journal yet never will be.
FS_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
BALLAST = "jepsen-ballast"
MKFS = {
    # Segments of 2 s take 20 inodes a second. No blocks kept for root, or a full disk is not full.
    "ext4": ("mkfs.ext4", "-q", "-F", "-m", "0", "-i", "8192", "-J", "size=16",
             "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1"),
    "xfs": ("mkfs.xfs", "-q", "-f", "-K"),
}
XFS_MIN_MB = 300


@contextlib.contextmanager
def opened(directory: str) -> Iterator[int]:
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def is_in_image(descriptor: int, image: str) -> bool:
    device = os.fstat(descriptor).st_dev
    try:
        with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file",
                  "rb") as file:
            return os.path.samefile(file.read().removesuffix(b"\n"), image)
    except FileNotFoundError:
        return False


def cut_power(path: str, image: str) -> None:
    """Shuts down the image's file system, which is mounted at the path. The ioctl would hit any
    other that is there instead, the machine's own too, so the same descriptor is checked first."""
    with opened(path) as directory:
        if not is_in_image(directory, image):
            raise Unusable(f"no power cut: {path} is not a mount of the loop image {image}")
        fcntl.ioctl(directory, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))


def why_not(file_system: str = "ext4") -> str | None:
    """Tries a disk; says why there can be none."""
    try:
        probe = Disk("probe", XFS_MIN_MB, file_system)
        probe.stop()
        probe.restart()
        must("umount", probe.path)
        return None
    except (RuntimeError, OSError, Unusable) as error:
        return f"no {file_system} on a loop device: {error}"
    finally:
        shutil.rmtree(scratch("disks", "probe"), ignore_errors=True)


class Disk:
    """Without a file system it is a plain directory, and has no faults."""

    def __init__(self, name: str, megabytes: int, file_system: str | None) -> None:
        self.image = scratch("disks", f"{name}.img")
        self.path = scratch("disks", name)
        os.makedirs(self.path)
        if file_system is None:
            return
        with open(self.image, "wb") as image:
            image.truncate(megabytes << 20)
        must(*MKFS[file_system], self.image)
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
        cut_power(self.path, self.image)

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
