#!/usr/bin/python3
"""Makes the tarball, the RPM and their checksums.

    packaging/dist/make.py TOOLCHAIN DESTDIR DIR

DESTDIR has the programs of V=dist, installed with PREFIX=/usr; it is changed. Every library that
they load is added from TOOLCHAIN (toolchain.sh), with its version and license. Only glibc is the
machine's own, so that host names and users resolve as they do for other programs.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
GLIBC = (2, 17)
GLIBC_LIBRARY = re.compile(r"(lib(c|m|dl|rt|pthread|resolv)|ld-linux-x86-64)\.so")
LIBRARIES = "lib/craft/lib"
LOADED_AT_RUN_TIME = ["libcurl.so.4", "libldap.so.2"]
HEADER_ONLY = ["xxhash"]
STATIC_FROM_DEBIAN = {"libavro-dev": "Apache-2.0", "libprotobuf-c-dev": "BSD-2-Clause"}


@dataclass
class Component:
    name: str
    version: str
    license: str
    origin: str
    texts: list[Path]


def output(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.check_output(command, text=True, cwd=cwd, env={**os.environ, "LC_ALL": "C"})


def needed_by(file: Path) -> list[str]:
    """The libraries that it links, except those of glibc."""
    headers = output("readelf", "--dynamic", "--version-info", file)
    for major, minor in re.findall(r"Name: GLIBC_(\d+)\.(\d+)", headers):
        if (int(major), int(minor)) > GLIBC:
            raise SystemExit(f"{file} needs glibc {major}.{minor}")
    return [name for name in re.findall(r"\(NEEDED\).*\[(.+)\]", headers)
            if not GLIBC_LIBRARY.match(name)]


def relocated(library: bytes, toolchain: Path) -> bytes:
    """The libraries look for settings and plug-ins below the toolchain, a path that anyone might
    own on another machine. It is replaced by one that only root can write."""
    prefix = bytes(toolchain)

    def replace(string: re.Match[bytes]) -> bytes:
        new = string[0].replace(prefix, b"/usr/lib/craft")
        assert len(new) <= len(string[0]), string[0]
        return new.ljust(len(string[0]), b"\0")
    return re.sub(re.escape(prefix) + rb"[^\0]*", replace, library)


def add_libraries(tree: Path, toolchain: Path) -> set[str]:
    """Returns their paths in the toolchain."""
    wanted, added = list(LOADED_AT_RUN_TIME), set()
    for program in (tree / "bin").iterdir():
        # Unlike RUNPATH, RPATH wins over an LD_LIBRARY_PATH that was set for other programs.
        output(toolchain / "bin/patchelf", "--force-rpath", "--set-rpath",
               f"$ORIGIN/../{LIBRARIES}", program)
        wanted += needed_by(program)
    while wanted:
        name = wanted.pop()
        source, target = toolchain / "lib" / name, tree / LIBRARIES / name
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(relocated(source.read_bytes(), toolchain))
            target.chmod(0o755)
            added.add(str(source.resolve().relative_to(toolchain)))
            wanted += needed_by(target)
    return added


def components(toolchain: Path, libraries: set[str]) -> Iterator[Component]:
    for path in sorted(toolchain.glob("conda-meta/*.json")):
        package = json.loads(path.read_text())
        if libraries.isdisjoint(package["files"]) and package["name"] not in HEADER_ONLY:
            continue
        texts = [text for text in Path(package["extracted_package_dir"], "info/licenses").rglob("*")
                 if text.is_file()]
        if "GCC-exception" in package["license"]:  # these packages lack the GPL's text
            texts = [Path("/usr/share/common-licenses/GPL-3"),
                     toolchain / "share/licenses/gcc/RUNTIME.LIBRARY.EXCEPTION"]
        if not texts:
            raise SystemExit(f"micromamba's cache has no license of {package['name']}: "
                             f"remove {toolchain}, and try again")
        yield Component(package["name"], package["version"], package["license"],
                        f"conda-forge, build {package['build']}", texts)
    for name, license in STATIC_FROM_DEBIAN.items():
        yield Component(name.removesuffix("-dev"), output("dpkg-query", "-Wf", "${Version}", name),
                        license, "Debian", [Path(f"/usr/share/doc/{name}/copyright")])


def add_licenses(docs: Path, bundled: list[Component]) -> None:
    shutil.copy(HERE.parent.parent / "LICENSE", docs)
    rows = ["name\tversion\tlicense\torigin\n"]
    (docs / "licenses").mkdir()
    for each in bundled:
        rows.append(f"{each.name}\t{each.version}\t{each.license}\t{each.origin}\n")
        (docs / "licenses" / each.name).write_bytes(
            b"\n".join(text.read_bytes() for text in sorted(each.texts)))
    (docs / "bundled.tsv").write_text("".join(rows))


def adapt_units(tree: Path) -> None:
    """systemd before 239 lacks the group @system-service. It would allow almost no system call,
    and so kill the node as it starts."""
    for unit in tree.glob("lib/systemd/system/*"):
        unit.write_text(re.sub(r"(?m)^SystemCallFilter=.*\n", "", unit.read_text()))


def write_rpm(tree: Path, version: str, bundled: list[Component], folder: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="craft-rpm-") as scratch:
        macros = {
            "_topdir": scratch, "_dbpath": scratch, "_rpmdir": folder,
            "craft_tree": tree, "craft_version": version,
            "craft_licenses": " AND ".join(sorted({"Apache-2.0", *(c.license for c in bundled)})),
            "craft_bundled": ", ".join(f"bundled({c.name}) = {c.version}" for c in bundled),
        }
        output("rpmbuild", "--quiet", "-bb", HERE / "craft.spec",
               *(f"--define={name} {value}" for name, value in macros.items()))


def write_tarball(tree: Path, version: str, folder: Path) -> None:
    for unit in tree.glob("lib/systemd/system/*"):
        unit.write_text(unit.read_text().replace("=/usr/bin/", "=/opt/craft/bin/"))
    top = tree.rename(tree.with_name(f"craft-{version}"))
    output("tar", "--sort=name", "--owner=0", "--group=0", "-C", top.parent, "-czf",
           folder / f"{top.name}-linux-x86_64.tar.gz", top.name)


def main() -> None:
    if len(sys.argv) != 4:
        raise SystemExit(__doc__)
    toolchain, destdir, folder = (Path(word).resolve() for word in sys.argv[1:])
    tree = destdir / "usr"
    bundled = list(components(toolchain, add_libraries(tree, toolchain)))
    add_licenses(tree / "share/doc/craft", bundled)
    adapt_units(tree)
    output("chmod", "-R", "u=rwX,go=rX", tree)
    version = output(tree / "bin/craft", "--version").split()[1]
    folder.mkdir()
    shutil.copy(tree / "share/doc/craft/bundled.tsv", folder)
    write_rpm(tree, version, bundled, folder)
    write_tarball(tree, version, folder)
    (folder / "SHA256SUMS").write_text(output("sha256sum", *sorted(os.listdir(folder)), cwd=folder))


if __name__ == "__main__":
    main()
