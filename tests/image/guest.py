#!/usr/bin/python3
"""Runs the image on real engines: Docker with Compose (on_docker.py), and a kubelet with containerd
(on_kubelet.py). Each test runs inside an emulated machine of its own, which has no network device.
No engine of this machine is used. `make test-engine` prepares what it needs.
`make test-writeback` does so for on_writeback.py, which runs the programs in CRAFT_BIN.

    scripts/kubernetes.sh --guest tests/image/guest.py [docker|kubelet [WORD…]]
    CRAFT_BIN=build/bin tests/image/guest.py writeback [WORD…]

Words select cases by their names. The guest's /var/log is left in build/guest/TEST/log.
"""
import gzip
import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [f"{ROOT}/jepsen", f"{ROOT}/tests/e2e"]
from isolate import must
from released import builds

ROOTS = ROOT / "build/roots"
OUT = ROOT / "build/guest"
DEADLINE_S = 3000
SOURCES = ["docs/operators", "jepsen", "packaging", "tests/image"]


def add_programs(tree: Path, *names: str) -> None:
    """Adds the image too."""
    [image] = Path("build/image").glob("craft_*_amd64.tar")
    must("cp", "-a", "--parents", str(image), str(tree))
    (tree / "bin").mkdir()
    for name in names:
        shutil.copy(Path(os.environ["CRAFT_KUBERNETES"], "bin", name), tree / "bin")


def prepare_docker(tree: Path) -> None:
    """released/ gets the last release's packaging, and the image that it makes of its programs."""
    add_programs(tree, "docker-compose")
    commit = builds.LAST
    assert builds.build(commit), f"{commit} is not in the history of this clone"
    with tempfile.TemporaryDirectory() as unpacked:
        must("git", "archive", "--prefix=released/", f"--output={unpacked}/tar", commit,
             "packaging")
        must("tar", "-xf", f"{unpacked}/tar", "-C", str(tree))
        make = runpy.run_path(f"{tree}/released/packaging/image/make.py")
        [package] = ROOT.glob("build/deb/craft_*.deb")
        must("dpkg-deb", "--extract", str(package), unpacked)
        for name in make["PROGRAMS"]:
            shutil.copy(f"{builds.bin_of(commit)}/{name}", f"{unpacked}/usr/bin")
        layer = make["layer"](unpacked, make["Debian"](f"{ROOT}/build/roots/amd64", "DEBIAN"))
    version = must("dpkg-parsechangelog", "--show-field", "Version",
                   "--file", f"{tree}/released/packaging/debian/changelog").strip()
    (tree / "released/image.tar").write_bytes(
        make["image"](version, {"amd64": gzip.compress(layer, 0)}))


def prepare_kubelet(tree: Path) -> None:
    """pause.tar is the image that holds a pod's namespaces, since the guest cannot pull one."""
    add_programs(tree, "etcd", "helm", "kube-apiserver", "kube-controller-manager",
                 "kube-scheduler", "kubectl", "kubelet")
    make = runpy.run_path(f"{ROOT}/packaging/image/make.py")
    layer = make["Archive"]()
    layer.file("pause", (ROOTS / "guest/usr/bin/catatonit").read_bytes(), 0o755)
    (tree / "pause.tar").write_bytes(
        make["image"]("pause", {"amd64": gzip.compress(layer.close())}, {"Cmd": ["/pause", "-P"]}))


def prepare_writeback(tree: Path) -> None:
    """The guest has this machine's release, so the libraries fit."""
    programs = [f"{os.environ['CRAFT_BIN']}/craft{role}" for role in ("", "-broker", "-controller")]
    libraries = set(re.findall(r"=> (/\S+)", must("ldd", *programs)))
    for folder, files in ("bin", programs), ("lib", list(libraries)):
        (tree / folder).mkdir()
        must("cp", *files, str(tree / folder))


# The root of each test's machine, what prepares its disk, and the variable that it needs.
TESTS = {"docker": ("guest", prepare_docker, "CRAFT_KUBERNETES"),
         "kubelet": ("guest", prepare_kubelet, "CRAFT_KUBERNETES"),
         "writeback": ("linux", prepare_writeback, "CRAFT_BIN")}


def make_disk(tree: Path, disk: Path) -> None:
    must("mke2fs", "-qF", "-t", "ext4", "-d", str(tree), f"{disk}.new", "32G")  # a sparse file
    os.rename(f"{disk}.new", disk)


def system_disk(system: Path) -> Path:
    """Guests do not change it, so it is kept for the next run."""
    disk, init = OUT / f"{system.name}.img", ROOT / "tests/image/guest_init.sh"
    changed = max(path.stat().st_mtime for path in (init, system.with_suffix(".done")))
    if not disk.exists() or disk.stat().st_mtime < changed:
        shutil.copy(init, system / "init")
        make_disk(system, disk)
    return disk


def test_disk(test: str) -> Path:
    """The guest's /craft."""
    disk = OUT / test / "craft.img"
    shutil.rmtree(disk.parent, ignore_errors=True)
    disk.parent.mkdir(parents=True)
    with tempfile.TemporaryDirectory(dir=OUT) as tree:
        must("cp", "-a", "--parents", *SOURCES, tree)
        TESTS[test][1](Path(tree))
        make_disk(Path(tree), disk)
    return disk


def emulator(system: Path, disk: Path, command: list[str]) -> list[str]:
    """With -icount, the clock of a busy guest advances by 1 ns for each instruction. So timeouts
    and probes see one core of their own, however slow or busy this machine is. Without address
    randomization, QEMU can reuse the code that it has translated for an earlier process."""
    kernel = ("root=/dev/vda rw console=ttyS0 loglevel=3 panic=-1 mitigations=off apparmor=0 "
              f"norandmaps craft.guest init=/init -- {' '.join(command)}")
    return ["qemu-system-x86_64", "-nodefaults", "-nic", "none", "-display", "none", "-no-reboot",
            "-accel", "tcg,tb-size=1024", "-icount", "shift=0", "-cpu", "Nehalem", "-m", "4096",
            "-kernel", f"{system}/vmlinuz", "-initrd", f"{system}/initrd.img", "-append", kernel,
            "-drive", f"file={system_disk(system)},format=raw,if=virtio,snapshot=on",
            "-drive", f"file={disk},format=raw,if=virtio,cache=unsafe",
            "-device", "virtio-rng-pci", "-serial", "stdio"]


def passes(test: str, words: list[str]) -> bool:
    disk = test_disk(test)
    command = ["python3", f"tests/image/on_{test}.py", *words]
    try:
        subprocess.run(emulator(ROOTS / TESTS[test][0], disk, command),
                       stdin=subprocess.DEVNULL, timeout=DEADLINE_S, check=True)
    finally:
        must("debugfs", "-R", f'rdump /log "{disk.parent}"', str(disk))
        disk.unlink()
    return (disk.parent / "log/passed").exists()


def main() -> None:
    tests = sys.argv[1:2] or ["docker", "kubelet"]
    if tests[0] not in TESTS or TESTS[tests[0]][2] not in os.environ:
        raise SystemExit(__doc__)
    os.chdir(ROOT)
    if failed := [test for test in tests if not passes(test, sys.argv[2:])]:
        raise SystemExit(f"failed: {' '.join(failed)}; the logs are in {OUT}")


if __name__ == "__main__":
    main()
