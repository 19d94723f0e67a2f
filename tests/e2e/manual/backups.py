"""backup.md, restore.md, archive.md and tiered-storage.md. The object store is a directory."""
import re

from lib import end_nodes, wait_for
from manual.pages import blocks_in
from manual.site import DEADLINE_S, STORE, Site, edited, procedure

ARCHIVE = (f"remote.log.storage.system.enable=true craft.remote.directory={STORE} "
           "craft.remote.max.lag.ms=1500 craft.remote.sweep.interval.ms=2000")
TIERED = {"controller": ARCHIVE,
          "broker": f"{ARCHIVE} remote.log.manager.task.interval.ms=500 "
                    "log.retention.check.interval.ms=500 log.initial.task.delay.ms=0"}


def move_to_store(site: Site, topic: str) -> None:
    site.run(f"craft config set topic {topic} remote.storage.enable=true local.retention.ms=1")
    wait_for(lambda: local_bytes(site, topic) == 0, DEADLINE_S, "only the store has the records")


def local_bytes(site: Site, topic: str) -> int:
    return sum(log.stat().st_size for unit in site.units.values()
               for log in unit.data.glob(f"{topic}-?/*.log"))


def next_backup(site: Site) -> str:
    """The name of one that was begun after this call."""
    def newest() -> str:
        return str(site.json("craft restore --list-backups")[0]["backup"])
    for user in "one", "two":  # the first may be under way already
        before = newest()
        site.run(f"craft acl add allow User:{user} read topic {before}")
        wait_for(lambda: newest() != before, DEADLINE_S, "a backup")
    return newest()


@procedure("backup")
def copies_and_exports_are_restored(site: Site) -> None:
    functions, back_up, stop, restore, export, load = blocks_in("backup")
    reset = "craft group reset-offsets billing --topic orders --execute --to-offset"
    describe = "craft group describe billing --offsets --format tsv"
    site.run(f"{reset} 7")
    offsets = site.run(describe)
    site.paste(export)
    assert "name=orders" in (site.home / "export/metadata.txt").read_text()
    site.run(f"{reset} 9")
    site.paste(load)
    assert site.has_all_records("orders-copy") and site.run(describe) == offsets

    site.define(functions)
    site.refuses(stop, "No such file")
    site.attempt(edited(back_up, {"stop_all &&": "stop_all && UNREACHABLE=node-1 &&"}))
    assert site.running() == {2, 3, 3002, 3003}, "a machine that is lost halfway stops the others"
    site.run("start_all")
    [backup] = re.findall(r"/mnt/backup/\S+", site.paste(back_up, unreachable="node-2"))
    site.run("craft topic delete orders")
    site.units[2].lose_disk()
    site.paste(stop, {"/mnt/backup/2026-12-31-051155": backup}, unreachable="node-2")
    site.definitions += f"BACKUP={backup}\n"
    site.paste(restore, unreachable="node-2")
    site.refuses(restore, "is running")
    assert site.run(describe) == offsets


@procedure("restore", installs=False, **TIERED)
def topics_and_the_cluster_are_restored_from_the_archive(site: Site) -> None:
    archives, whole, deleted, backups, earlier = blocks_in("restore")
    move_to_store(site, "orders")
    site.refuses(deleted, "orders")
    site.run("craft topic delete orders")
    site.paste(deleted, typed="yes\n")
    assert site.has_all_records()

    backup = next_backup(site)
    site.run("craft records delete orders --all")
    assert backup in site.paste(backups)
    site.paste(earlier, {"BACKUP": backup}, typed="yes\n")
    assert site.has_all_records("orders-before") and not site.read("orders")
    site.refuses(earlier, "taken", {"BACKUP": backup})
    site.run("craft topic delete orders")
    site.run(site.use(earlier, {"BACKUP": backup, "--as orders-before": ""}), typed="yes\n")

    next_backup(site)
    [archive] = (owners.parent for owners in STORE.glob("*/owners"))
    ours = {"3Vx2nVDmRbq1o0qNWkSWcQ": archive.name}
    end_nodes(site.units.values(), kill=True)
    site.new_machines()
    site.install(TIERED)
    assert archive.name in site.paste(archives)
    site.refuses(whole, "nothing", ours, typed="no\n")
    site.paste(whole, ours, typed="yes\n")
    assert "User:shop" in site.run("craft acl list")


@procedure("archive", "tiered-storage#Back to local disks", installs=False, **TIERED)
def a_damaged_archive_is_repaired_and_a_topic_recalled(site: Site) -> None:
    status, release, verify, give_up = blocks_in("archive")
    site.run("craft topic create clicks; seq 100 | craft produce clicks")
    move_to_store(site, "clicks")
    for segment in STORE.glob("*/topics/*/0/*.segment"):
        segment.unlink()
    site.paste(verify, status=1)
    site.units[3].stop()
    site.refuses(give_up, "3?")
    site.units[3].start()
    site.paste(give_up)
    site.run("echo after | craft produce clicks")
    assert site.read("clicks") == ["after"]

    size = local_bytes(site, "orders")
    move_to_store(site, "orders")
    [claim] = STORE.glob("*/owners/*")
    claim.unlink()
    site.wait_for(status.text, "claim")
    site.paste(status)
    site.refuses(release, "--yes", {" --yes": ""})
    site.paste(release)
    wait_for(lambda: list(STORE.glob("*/owners/*")), DEADLINE_S, "the claim")

    site.paste(blocks_in("tiered-storage#Back to local disks")[0])
    wait_for(lambda: local_bytes(site, "orders") == size, DEADLINE_S, "the recall")
