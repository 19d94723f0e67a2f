"""How many cores tests may keep busy: by CPU affinity, memory, and the limits of cgroups."""
import os
from collections.abc import Iterator
from pathlib import Path

BYTES_PER_CORE = 2 << 30  # a fuzzer's limit, or the clusters that share a core
CORES_IN_ANY_MEMORY = 2


def numbers(*files: Path) -> list[int]:
    """Empty if a file is absent or says that there is no limit."""
    try:
        words = [word for file in files for word in file.read_text().split()]
    except OSError:
        return []
    return list(map(int, words)) if all(word.isdigit() for word in words) else []


def cgroups(root: Path) -> Iterator[Path]:
    """The directories of this process's cgroups and of their ancestors, in versions 1 and 2."""
    listing = root / "proc/self/cgroup"
    for line in listing.read_text().splitlines() if listing.exists() else []:
        _, controllers, name = line.split(":", 2)
        group = Path(name.lstrip("/"))
        for level in group, *group.parents:
            yield root / "sys/fs/cgroup" / controllers / level


def limited(cores: int, memory_bytes: int, root: Path) -> int:
    for group in cgroups(root):
        quota = numbers(group / "cpu.max") or \
            numbers(group / "cpu.cfs_quota_us", group / "cpu.cfs_period_us")
        if quota:
            cores = min(cores, max(1, quota[0] // quota[1]))
        memory_bytes = min([memory_bytes, *numbers(group / "memory.max"),
                            *numbers(group / "memory.limit_in_bytes")])
    return min(cores, max(CORES_IN_ANY_MEMORY, memory_bytes // BYTES_PER_CORE))


def usable_cores() -> int:
    memory_bytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return limited(len(os.sched_getaffinity(0)), memory_bytes, Path("/"))
