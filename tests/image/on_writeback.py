"""Failed writeback on the ext4 of Linux 6.12, which leaves blocks unwritten (see unwritten.h).

Each case fills a thin pool until a node fails, frees the space, and starts the node again without a
reboot. What it has then must still be there after the volume was mounted again.
"""
import contextlib
import mmap
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from inside import DEADLINE_S, run_cases, say, shell

CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
SERVER = "127.0.0.1:9011"
POOL_MIB, VOLUME_MIB = 400, 256
SYNCED = "log.flush.interval.messages=1"
RECORD = "x" * 1000


class Volume:
    """ext4 on a thin volume. A second volume can take all free space of the pool."""

    def __init__(self, path: str, has_overlay: bool) -> None:
        self.path, self.has_overlay = path, has_overlay
        data, metadata = (shell(f"truncate -s {mib}M /run/{name}; losetup -f --show /run/{name}")
                          .strip() for name, mib in (("data", POOL_MIB), ("metadata", 8)))
        self.loops = f"{data} {metadata}"
        shell(f"""dmsetup create pool --table '0 {POOL_MIB << 11} thin-pool {metadata} {data} \
                128 0 2 skip_block_zeroing error_if_no_space'
            dmsetup message pool 0 create_thin 0
            dmsetup create volume --table '0 {VOLUME_MIB << 11} thin /dev/mapper/pool 0'
            mke2fs -q -t ext4 -b 4096 -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 \
                /dev/mapper/volume""")
        self.mount()

    def mount(self) -> None:
        shell(f"mkdir -p {self.path}; mount /dev/mapper/volume {self.path}")
        if self.has_overlay:
            shell(f"cd {self.path}; mkdir -p lower upper work; mount -t overlay overlay "
                  f"-o lowerdir=lower,upperdir=upper,workdir=work {self.path}")

    def unmount(self) -> None:
        shell(f"while mountpoint -q {self.path}; do umount {self.path}; done")

    def remount(self) -> None:
        self.unmount()
        self.mount()

    def fill(self) -> None:
        shell(f"""dmsetup message pool 0 create_thin 1
            dmsetup create filler --table '0 {POOL_MIB << 11} thin /dev/mapper/pool 1'
            ! dd if=/dev/zero of=/dev/mapper/filler bs=4M oflag=direct
            dmsetup status pool | grep out_of_data_space""")

    def free(self) -> None:
        """Only a reload makes the pool writable again."""
        shell("""dmsetup remove filler
            dmsetup message pool 0 delete 1
            dmsetup table pool | dmsetup reload pool
            dmsetup resume pool
            dmsetup status pool | grep ' rw '""")

    def remove(self) -> None:
        self.unmount()
        shell(f"dmsetup remove volume pool; losetup -d {self.loops}; rm /run/data /run/metadata")


class Node:
    """Node 0 is the controller."""

    def __init__(self, number: int, directory: str, *settings: str) -> None:
        role = "broker" if number else "controller"
        listener = "PLAINTEXT" if number else "CONTROLLER"
        self.directory = Path(directory)
        self.log = Path(f"/var/log/{self.directory.parent.name}-{number}.log")
        config = Path(f"/run/{number}.properties")
        config.write_text("\n".join([
            f"process.roles={role}", f"node.id={number}", f"log.dirs={directory}",
            f"listeners={listener}://127.0.0.1:{9010 + number}",
            "controller.listener.names=CONTROLLER", "controller.quorum.voters=0@127.0.0.1:9010",
            *settings]))
        shell(f"craft format --config {config} --cluster-id {CLUSTER_ID}")
        self.command = [f"craft-{role}", "--config", str(config)]
        self.start()

    def start(self) -> None:
        with self.log.open("a", encoding="utf-8") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(DEADLINE_S)

    def segment(self, partition: str) -> Path:
        return self.directory / partition / f"{0:020}.log"

    def has_unwritten_blocks(self, partition: str) -> bool:
        """Preallocated ones behind the file's end do not count."""
        path = self.segment(partition)
        rows = [row.split(":") for row in shell(f"filefrag -sv {path} || true").splitlines()]
        return any("unwritten" in row[-1] and
                   int(row[1].split("..")[0]) * 4096 < path.stat().st_size for row in rows)


class Cluster:
    """The controller is on the volume if `settings` is None, and otherwise the brokers are."""

    def __init__(self, name: str, volume: Volume, brokers: int, settings: list[str] | None) -> None:
        safe = f"/srv/{name}"
        self.volume = volume
        self.controller = Node(0, f"{volume.path if settings is None else safe}/0")
        self.brokers = [Node(n, f"{safe if settings is None else volume.path}/{n}", *settings or [])
                        for n in range(1, brokers + 1)]
        self.written = 0
        self.craft(f"ready --brokers {brokers}")
        self.craft(f"topic create t --partitions 4 --replication-factor {brokers}")

    def craft(self, words: str) -> str:
        return shell(f"craft {words} --bootstrap-server {SERVER} --timeout 60")

    def write(self, count: int) -> None:
        """In small batches, which the journal takes."""
        shell(f"for p in 0 1 2 3; do seq -f '%g {RECORD}' {self.written} {self.written + count - 1}"
              f" | kcat -b {SERVER} -t t -p $p -P -X batch.num.messages=10 "
              "-X max.in.flight=1; done")
        self.written += count

    def fail_writeback(self) -> None:
        """The stop of each broker syncs its segments."""
        self.write(10)
        shell(f"sync -f {self.volume.path}")
        self.write(400)
        self.volume.fill()
        for broker in self.brokers:
            broker.stop()
            assert broker.has_unwritten_blocks("t-0"), "the fault has not struck"
        self.volume.free()

    def start_and_check(self) -> None:
        for broker in self.brokers:
            broker.start()
        self.craft(f"ready --brokers {len(self.brokers)}")
        self.check()
        for broker in self.brokers:
            broker.stop()

    def check(self) -> None:
        read = shell(f"timeout 60 kcat -b {SERVER} -t t -C -eq -X check.crcs=true | cut -d' ' -f1")
        numbers = sorted(map(int, read.split()))
        assert numbers == sorted(4 * list(range(self.written))), (len(numbers), 4 * self.written)

    def check_disks(self) -> None:
        """In the files of every replica, since a peer could repair what one has lost."""
        self.volume.remount()
        for broker in self.brokers:
            found = sum(broker.segment(f"t-{p}").read_bytes().count(RECORD.encode())
                        for p in range(4))
            say(f"    {found} of {4 * self.written} records are on the disk")
            assert found == 4 * self.written, broker.directory
        self.start_and_check()


@contextlib.contextmanager
def cluster_of(name: str, brokers: int, settings: list[str] | None) -> Iterator[Cluster]:
    volume = Volume(f"/mnt/{name}", has_overlay=name == "overlay")
    cluster = Cluster(name, volume, brokers, settings)
    yield cluster
    for node in (*cluster.brokers, cluster.controller):
        node.stop()
    volume.remove()


def loses_nothing(name: str, brokers: int, setting: str) -> None:
    with cluster_of(name, brokers, [setting]) as cluster:
        cluster.fail_writeback()
        cluster.start_and_check()
        cluster.check_disks()


def one_replica() -> None:
    loses_nothing("one", 1, SYNCED)


def three_replicas_on_one_pool() -> None:
    loses_nothing("three", 3, SYNCED)


def a_topic_that_does_not_sync() -> None:
    loses_nothing("unsynced", 1, f"log.flush.interval.messages={2 ** 63 - 1}")


def the_metadata_log_of_a_controller() -> None:
    with cluster_of("controller", 1, None) as cluster:
        controller = cluster.controller

        def set_long_value(first: int) -> str:
            value = ",".join(f"{n}:1" for n in range(first, first + 3000))
            return f"topic alter t --config leader.replication.throttled.replicas={value}"
        shell(f"sync -f {cluster.volume.path}")
        cluster.volume.fill()
        for first in range(20):
            if controller.process.poll() is None:
                shell(f"craft {set_long_value(first)} --bootstrap-server {SERVER} || true")
        assert controller.process.wait(DEADLINE_S) != 0
        assert controller.has_unwritten_blocks("__cluster_metadata-0"), "the fault has not struck"
        cluster.volume.free()
        controller.start()
        cluster.craft("topic create later")
        controller.stop()
        cluster.volume.remount()
        shell(f"craft log dump --batches {controller.segment('__cluster_metadata-0')}")
        controller.start()
        cluster.craft("topic delete later")


def overlayfs_on_ext4() -> None:
    loses_nothing("overlay", 1, SYNCED)


def the_journal_stays_while_the_kernel_keeps_the_pages() -> None:
    with cluster_of("mapped", 1, [SYNCED]) as cluster:
        [broker] = cluster.brokers
        cluster.fail_writeback()
        with broker.segment("t-0").open("rb") as file, \
                mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
            assert RECORD.encode() in pages[:]
            broker.start()
            assert broker.process.wait(DEADLINE_S) != 0
        assert "stop the programs that use these files" in broker.log.read_text()
        assert (broker.directory / ".journal").exists()
        cluster.start_and_check()
        cluster.check_disks()


os.environ.update(DM_DISABLE_UDEV="1", LD_LIBRARY_PATH="/craft/lib")
# Only syncs write anything back.
shell("modprobe -a loop dm-thin-pool; mount -o remount,size=1G /run; "
      "echo 0 > /proc/sys/vm/dirty_writeback_centisecs")
run_cases([one_replica, three_replicas_on_one_pool, a_topic_that_does_not_sync,
           the_metadata_log_of_a_controller, overlayfs_on_ext4,
           the_journal_stays_while_the_kernel_keeps_the_pages])
