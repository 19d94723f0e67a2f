#!/usr/bin/python3
"""Makes container images of Debian packages: their programs, a shell with a few utilities, the
libraries that these load, and the paths of Kafka's images.

    packaging/image/make.py PACKAGE… DIR
    packaging/image/make.py --files DESTDIR > TAR

Writes DIR/craft_VERSION_ARCH.tar for each package, and of several also DIR/craft-VERSION.tar, one
image with all of their architectures. A tar file is an OCI layout; one of a single architecture
also has the manifest.json of `docker save`, so that `docker load` of any age takes it. Everything
but craft comes from build/roots/ARCH (scripts/root.sh). The same input gives the same bytes.

With --files it writes only the image's files, from `make install PREFIX=/usr DESTDIR=…` and this
machine's Debian. The Dockerfile uses that.
"""
import glob
import gzip
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterable
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
ROOTS = os.path.join(os.path.dirname(os.path.dirname(HERE)), "build/roots")
PROGRAMS = ["craft", "craft-broker", "craft-controller", "craft-decode"]
# Testcontainers' scripts and </dev/tcp/… need bash; BusyBox's nc has no -z.
TOOLS = ["bash", "busybox", "nc.openbsd"]
APPLETS = """awk basename cat chmod chown cp cut date df dirname du echo env expr false find grep
    head hostname id kill ln ls mkdir mktemp mv netstat printf ps readlink rm sed seq sleep sort
    stat tail tar tee test timeout touch tr true uname wc wget which whoami xargs""".split()
# Loaded at run time: by OpenSSL for the PKCS #12 files of older Java, by the S3 store, for LDAP.
# The last is libldap-2.5.so.0 on Debian 12, and libldap.so.2 on Debian 13.
MODULES = ["ossl-modules/legacy.so", "libcurl.so.4", "libldap*.so.[0-9]"]
USER = 1000
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
# The group root may write too: that is the group of a container that is given an arbitrary user.
WRITABLE = ["var/lib/kafka", "var/lib/kafka/data", "etc/kafka", "etc/kafka/secrets",
            "mnt/shared/config", "etc/confluent/docker", "bitnami", "bitnami/kafka",
            "bitnami/kafka/data", "opt/kafka", "opt/kafka/logs"]
# Kafka's images log to standard output, and scripts wait there for the line that a node is ready.
RUN = 'exec craft run "$@" 2>&1'
CONFLUENT_FILE = "/etc/kafka/kafka.properties"
CONFIGURE = "etc/confluent/docker/configure"
# Testcontainers for Go and Python edit Confluent's three steps and run them one by one.
SCRIPTS = {
    "etc/kafka/docker/run": RUN,
    "etc/confluent/docker/bash-config": "",
    CONFIGURE: f"craft run --write {CONFLUENT_FILE} || exit",
    "etc/confluent/docker/ensure":
        f'exec kafka-storage format --ignore-formatted -t "$CLUSTER_ID" -c {CONFLUENT_FILE}',
    "etc/confluent/docker/launch": f"exec kafka-server-start {CONFLUENT_FILE} 2>&1",
    "opt/bitnami/scripts/kafka/entrypoint.sh": 'exec "$@"',
    "opt/bitnami/scripts/kafka/setup.sh": "",  # craft run does that work
    "opt/bitnami/scripts/kafka/run.sh": RUN,
}
LINKS = {
    "bin": "usr/bin", "lib": "usr/lib", "usr/bin/sh": "bash", "usr/bin/nc": "nc.openbsd",
    "etc/ssl/certs/ca-certificates.crt": "/usr/lib/ssl/cert.pem",  # for libcurl
    "opt/bitnami/kafka/bin": "/opt/kafka/bin",
    "entrypoint.sh": "opt/bitnami/scripts/kafka/entrypoint.sh",
    "__cacert_entrypoint.sh": "opt/bitnami/scripts/kafka/entrypoint.sh",  # of Apache's image
    "run.sh": "opt/bitnami/scripts/kafka/run.sh",
    # Apache's image works in /, and health checks run ./opt/kafka/bin/….
    "var/lib/craft/opt": "/opt",
}
CONFIG = {
    "User": f"{USER}:{USER}",
    # Kerberos writes a replay cache. Engines mount /dev/shm even if the root is read-only.
    "Env": ["PATH=/usr/bin:/opt/kafka/bin", "HOME=/var/lib/craft", "KRB5RCACHEDIR=/dev/shm"],
    # Not /etc/kafka/docker/run, which a volume at /etc/kafka would hide.
    "Cmd": ["sh", "-c", "exec craft run 2>&1"],
    "WorkingDir": "/var/lib/craft",
    # Both must stay: at an upgrade Compose drops an anonymous volume that the new image lacks.
    "Volumes": {"/var/lib/craft": {}, "/var/lib/kafka/data": {}},
    "ExposedPorts": {"9092/tcp": {}, "9093/tcp": {}},
    "StopSignal": "SIGTERM",
    # Times are in nanoseconds.
    "Healthcheck": {"Test": ["CMD", "craft", "run", "--health"],
                    "Interval": 10 * 10**9, "Timeout": 5 * 10**9, "StartPeriod": 60 * 10**9},
}


class Archive:
    """A tar file in memory, without times."""

    def __init__(self) -> None:
        self.bytes = io.BytesIO()
        self.tar = tarfile.open(fileobj=self.bytes, mode="w", format=tarfile.GNU_FORMAT)
        self.folders = {""}

    def folder(self, path: str, owner: tuple[int, int] = (0, 0), mode: int = 0o755) -> None:
        if path not in self.folders:
            self.folder(os.path.dirname(path))
            self.folders.add(path)
            entry = tarfile.TarInfo(path)
            entry.type, entry.mode, (entry.uid, entry.gid) = tarfile.DIRTYPE, mode, owner
            self.tar.addfile(entry)

    def file(self, path: str, data: bytes, mode: int = 0o644, owner: int = 0) -> None:
        self.folder(os.path.dirname(path))
        entry = tarfile.TarInfo(path)
        entry.size, entry.mode, entry.uid = len(data), mode, owner
        self.tar.addfile(entry, io.BytesIO(data))

    def link(self, path: str, target: str) -> None:
        self.folder(os.path.dirname(path))
        entry = tarfile.TarInfo(path)
        entry.type, entry.linkname, entry.mode = tarfile.SYMTYPE, target, 0o777
        self.tar.addfile(entry)

    def close(self) -> bytes:
        self.tar.close()
        return self.bytes.getvalue()


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True,
                          env={**os.environ, "LC_ALL": "C"}).stdout


class Debian:
    """A root of any architecture, and the files that were taken from it."""

    def __init__(self, root: str, lists: str) -> None:
        self.root = root
        self.lists = os.path.join(root, lists)  # has PACKAGE.list with the files of each package
        self.taken: dict[str, str] = {}  # path in the image: path in the root

    def take(self, pattern: str) -> None:
        """A program or library, with all that it loads."""
        found = [os.path.relpath(path, self.root) for prefix in ("usr/", "")
                 for path in glob.glob(f"{self.root}/{prefix}{pattern}")]
        if not found:
            raise SystemExit(f"{self.root} has no {pattern}")
        path = re.sub(r"^(bin|lib)/", r"usr/\1/", found[0].replace("usr/lib64/", "lib64/"))
        if path not in self.taken:
            self.taken[path] = found[0]
            self.take_libraries(os.path.join(self.root, found[0]))

    def take_libraries(self, program: str) -> None:
        headers = output("readelf", "--dynamic", "--program-headers", program)
        for name in re.findall(r"\(NEEDED\).*\[(.+)\]", headers):
            self.take(f"lib/*-linux-gnu/{name}")
        for loader in re.findall(r"program interpreter: /(.+)\]", headers):
            self.take(loader)

    def packages(self) -> list[str]:
        """Those that the files are from."""
        def merged(paths: Iterable[str]) -> set[str]:  # /lib may be a link to /usr/lib
            return {path.lstrip("./").removeprefix("usr/") for path in paths}
        taken = merged(self.taken.values())
        return sorted(re.sub(r"(:.*)?\.list$", "", os.path.basename(path))
                      for path in glob.glob(f"{self.lists}/*.list")
                      if taken & merged(read(path).decode().splitlines()))


def add_programs(root: Archive, unpacked: str, debian: Debian) -> None:
    for name in PROGRAMS:
        root.file(f"usr/bin/{name}", read(f"{unpacked}/usr/bin/{name}"), 0o755)
        debian.take_libraries(f"{unpacked}/usr/bin/{name}")
    for name in TOOLS:
        debian.take(f"bin/{name}")
    for name in MODULES:
        debian.take(f"lib/*-linux-gnu/{name}")
    for path, source in sorted(debian.taken.items()):
        root.file(path, read(f"{debian.root}/{source}"), 0o755)
    for name in APPLETS:
        root.link(f"usr/bin/{name}", "busybox")
    for home, packages in ((debian.root, debian.packages()), ("", ["ca-certificates"]),
                           (unpacked, ["craft"])):
        for path in (f"usr/share/doc/{package}/copyright" for package in packages):
            root.file(path, read(f"{home}/{path}"))


def add_example(root: Archive, path: str, source: str, mode: int = 0o644, owner: int = 0) -> None:
    """By the second copy `craft run` sees whether settings were put in the place of the first."""
    root.file(path, read(source), mode, owner)
    root.file(f"usr/share/craft/originals/{path}", read(source))


def add_kafka_paths(root: Archive, unpacked: str) -> None:
    for path in WRITABLE:
        root.folder(path, (USER, 0), 0o775)
    for name in sorted(os.listdir(f"{unpacked}/usr/lib/craft/bin")):
        root.link(f"opt/kafka/bin/{name}", "/usr/bin/craft")
        if not name.endswith(".sh"):
            root.link(f"usr/bin/{name}", "craft")  # as in Confluent's image
    root.folder("opt/kafka/config", (USER, 0), 0o775)
    for path in sorted(glob.glob(f"{unpacked}/usr/lib/craft/config/*")):
        add_example(root, f"opt/kafka/config/{os.path.basename(path)}", path, 0o664, USER)
    for path, command in SCRIPTS.items():
        root.file(path, f"#!/bin/bash\n{command}\n".encode(), 0o775, USER)
    root.file(f"usr/share/craft/originals/{CONFIGURE}",
              f"#!/bin/bash\n{SCRIPTS[CONFIGURE]}\n".encode())
    root.file("etc/confluent/docker/run", read(f"{HERE}/confluent-run.sh"), 0o775, USER)
    root.file("usr/bin/cub", read(f"{HERE}/cub.sh"), 0o755)


def layer(unpacked: str, debian: Debian) -> bytes:
    root = Archive()
    root.folder("var/lib/craft", (USER, 0), 0o775)
    root.folder("tmp", mode=0o1777)
    root.folder("usr/sbin")
    add_programs(root, unpacked, debian)
    add_kafka_paths(root, unpacked)
    for path, target in LINKS.items():
        root.link(path, target)
    root.file("usr/lib/ssl/cert.pem", read(CERTIFICATES))
    users = f"root:x:0:0::/:\ncraft:x:{USER}:{USER}::/var/lib/craft:\n"
    root.file("etc/passwd", f"{users}appuser:x:{USER}:{USER}::/var/lib/craft:\n".encode())
    root.file("etc/group", f"root:x:0:\ncraft:x:{USER}:\nappuser:x:{USER}:\n".encode())
    root.file("etc/nsswitch.conf", b"hosts: files dns\n")
    for role in "broker", "controller":
        add_example(root, f"etc/craft/{role}.properties", f"{HERE}/{role}.properties")
    return root.close()


def as_json(value: Any) -> bytes:
    return json.dumps(value, indent=1).encode()


def image(version: str, layers: dict[str, bytes], settings: dict[str, Any] = CONFIG) -> bytes:
    """The layout: blobs by their digests, and files that say where to begin. `layers` has a
    compressed one for each architecture."""
    out = Archive()

    def place(described: dict[str, Any]) -> str:
        return "blobs/" + str(described["digest"]).replace(":", "/")

    def blob(kind: str, data: bytes) -> dict[str, Any]:
        described = {"mediaType": f"application/vnd.oci.image.{kind}", "size": len(data),
                     "digest": f"sha256:{hashlib.sha256(data).hexdigest()}"}
        out.file(place(described), data)
        return described

    def document(kind: str, **fields: Any) -> dict[str, Any]:
        return blob(kind, as_json({"schemaVersion": 2,
                                   "mediaType": f"application/vnd.oci.image.{kind}", **fields}))

    manifests = []
    for architecture, content in layers.items():
        platform = {"architecture": architecture, "os": "linux"}
        packed = blob("layer.v1.tar+gzip", content)
        diff_id = f"sha256:{hashlib.sha256(gzip.decompress(content)).hexdigest()}"
        config = blob("config.v1+json", as_json({
            **platform, "config": settings, "rootfs": {"type": "layers", "diff_ids": [diff_id]}}))
        manifests.append({**document("manifest.v1+json", config=config, layers=[packed]),
                          "platform": platform})
    if len(manifests) == 1:
        top = manifests[0]
        out.file("manifest.json", as_json([{"Config": place(config), "Layers": [place(packed)],
                                            "RepoTags": [f"craft:{version}"]}]))
    else:
        top = document("index.v1+json", manifests=manifests)
    top["annotations"] = {"org.opencontainers.image.ref.name": version,
                          "io.containerd.image.name": f"docker.io/library/craft:{version}"}
    out.file("index.json", as_json({"schemaVersion": 2, "manifests": [top]}))
    out.file("oci-layout", as_json({"imageLayoutVersion": "1.0.0"}))
    return out.close()


def write(path: str, data: bytes) -> None:
    with open(path, "wb") as file:
        file.write(data)
    print(f"{path}  {len(data) / 1e6:.1f} MB")


def main() -> None:
    if len(sys.argv) < 3:
        raise SystemExit(__doc__)
    if sys.argv[1] == "--files":
        sys.stdout.buffer.write(layer(sys.argv[2], Debian("/", "var/lib/dpkg/info")))
        return
    *packages, folder = sys.argv[1:]
    os.makedirs(folder, exist_ok=True)
    layers = {}
    for package in packages:
        version, architecture = output("dpkg-deb", "--show", "--showformat",
                                       "${Version} ${Architecture}", package).split()
        with tempfile.TemporaryDirectory(prefix="craft-image-") as unpacked:
            subprocess.run(["dpkg-deb", "--extract", package, unpacked], check=True)
            debian = Debian(os.path.normpath(os.path.join(ROOTS, architecture)), "DEBIAN")
            layers[architecture] = gzip.compress(layer(unpacked, debian), 9, mtime=0)
        write(f"{folder}/craft_{version}_{architecture}.tar",
              image(version, {architecture: layers[architecture]}))
    if len(layers) > 1:
        write(f"{folder}/craft-{version}.tar", image(version, layers))


if __name__ == "__main__":
    main()
