"""Real S3 servers on loopback, with an empty bucket, for `make e2e-s3` and benchmarks.

    with Minio() as s3:
        Cluster(overrides=tiers.settings(s3.settings()))

They are unpacked into ~/.cache/craft-s3 when first needed: MinIO from conda-forge by micromamba,
Ceph from Debian's packages. Nothing is installed, so no system service starts.
"""
import glob
import os
import shutil
import socket
import subprocess
import uuid
from typing import Self

import stores
from lib import wait_for
from mock_s3 import BUCKET, KEY_ID, SECRET

CACHE = os.path.expanduser("~/.cache/craft-s3")


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Server:
    """A context; it removes its data at the end, and leaves `log`."""

    def __init__(self, certificate: tuple[str, str] | None = None,
                 own_session: bool = False) -> None:
        self.own_session = own_session
        self.certificate = certificate
        self.dir = stores.new_path(type(self).__name__.lower())
        self.log = self.dir + ".log"
        self.port = free_port()
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        self.environment = {"PATH": os.environ["PATH"], "HOME": self.dir}
        self.processes: list[subprocess.Popen[bytes]] = []

    def settings(self) -> list[str]:
        trust = [f"ca.file={self.certificate[0]}"] if self.certificate else []
        return ["craft.remote.s3." + pair for pair in [
            f"endpoint={self.url}", f"bucket={BUCKET}", f"access.key.id={KEY_ID}",
            f"secret.access.key={SECRET}", *trust]]

    def curl(self, path: str, *words: str) -> list[str]:
        """The command for a signed request to the bucket; `path` is empty or "/KEY"."""
        trust = ["--cacert", self.certificate[0]] if self.certificate else []
        return ["curl", "-sSf", "--max-time", "60", "--noproxy", "*", "--aws-sigv4",
                "aws:amz:us-east-1:s3", "-u", f"{KEY_ID}:{SECRET}", "-H",
                "x-amz-content-sha256: UNSIGNED-PAYLOAD", *trust, *words,
                f"{self.url}/{BUCKET}{path}"]

    def spawn(self, *command: str) -> None:
        with open(self.log, "a") as log:
            self.processes.append(subprocess.Popen(command, env=self.environment, stdout=log,
                                                   stderr=log, stdin=subprocess.DEVNULL,
                                                   start_new_session=self.own_session))

    def run(self, *command: str) -> None:
        self.spawn(*command)
        assert self.processes[-1].wait(180) == 0, f"{command[0]} failed: see {self.log}"
        self.processes.pop()

    def start(self) -> None:
        raise NotImplementedError

    def create_bucket(self) -> bool:
        assert all(p.poll() is None for p in self.processes), f"a server exited: see {self.log}"
        return subprocess.run(self.curl("", "-X", "PUT"), capture_output=True).returncode == 0

    def __enter__(self) -> Self:
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)
        try:
            self.start()
            wait_for(self.create_bucket, 180, f"the bucket is created; see {self.log}")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


class Minio(Server):
    """It also serves the virtual host BUCKET.localhost."""

    def start(self) -> None:
        program = CACHE + "/minio/bin/minio"
        if not os.path.exists(program):
            assert shutil.which("micromamba"), "MinIO comes from conda-forge: install micromamba"
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", CACHE + "/minio", "-c",
                            "conda-forge", "minio-server"], check=True)
        os.mkdir(self.dir + "/certs")
        for source, name in zip(self.certificate or (), ("public.crt", "private.key")):
            shutil.copy(source, f"{self.dir}/certs/{name}")
        # Its defaults are all interfaces, a console, and a check for updates.
        self.environment |= {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET,
                             "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off",
                             "MINIO_BROWSER": "off", "MINIO_DOMAIN": "localhost"}
        self.spawn(program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}",
                   "--certs-dir", self.dir + "/certs", self.dir + "/data")


def unpack_ceph() -> str:
    """Ceph's packages, and those of their dependencies that this machine lacks."""
    root = CACHE + "/ceph"
    if not os.path.exists(root):
        wanted = ["radosgw", "ceph-mon", "ceph-osd", "ceph-base", "ceph-common", "librados2"]
        plan = subprocess.check_output(
            ["apt-get", "install", "--simulate", "--no-install-recommends", *wanted], text=True)
        wanted += [words[1] for words in map(str.split, plan.splitlines())
                   if words[:1] == ["Inst"] and words[1].startswith("lib") and words[2][0] != "["]
        partial = root + ".partial"
        shutil.rmtree(partial, ignore_errors=True)
        os.makedirs(partial)
        subprocess.run(["apt-get", "download", "-qq", *set(wanted)], cwd=partial, check=True)
        for package in glob.glob(partial + "/*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, partial], check=True)
            os.remove(package)
        os.rename(partial, root)
    return root


class Radosgw(Server):
    """Ceph's gateway, with one monitor and one OSD that keeps its data in memory. No TLS."""

    def start(self) -> None:
        root = unpack_ceph()
        lib = os.path.dirname(glob.glob(root + "/usr/lib/*/rados-classes")[0])
        cluster_id, monitor = uuid.uuid4(), f"[v2:127.0.0.1:{free_port()}]"
        config = {
            "fsid": cluster_id, "mon_host": monitor, "public_addr": "127.0.0.1",
            "cluster_addr": "127.0.0.1", "ms_bind_msgr1": "false", "auth_cluster_required": "none",
            "auth_service_required": "none", "auth_client_required": "none",
            "ms_mon_client_mode": "crc", "run_dir": self.dir, "admin_socket": '""',
            "log_file": f"{self.dir}/$name.log", "mon_cluster_log_file": self.dir + "/cluster.log",
            "crash_dir": self.dir, "keyring": self.dir + "/keyring", "plugin_dir": lib + "/ceph",
            "erasure_code_dir": lib + "/ceph/erasure-code", "osd_class_dir": lib + "/rados-classes",
            "mon_data": self.dir + "/mon", "mon_data_avail_crit": 1, "osd_data": self.dir + "/osd",
            "osd_objectstore": "memstore", "osd_pool_default_size": 1,
            "osd_pool_default_pg_num": 1, "osd_pool_default_pgp_num": 1,
            "osd_crush_chooseleaf_type": 0, "rgw_data": self.dir, "rgw_thread_pool_size": 32,
            "rgw_frontends": f"beast endpoint=127.0.0.1:{self.port}"}
        with open(self.dir + "/ceph.conf", "w") as file:
            file.write("[global]\n" + "".join(f"{k} = {v}\n" for k, v in config.items()))
        libraries = [lib, lib + "/ceph", root + "/usr/lib", *glob.glob(root + "/lib/*-linux-gnu")]
        self.environment |= {
            "PATH": f"{root}/usr/bin:{os.environ['PATH']}", "CEPH_CONF": self.dir + "/ceph.conf",
            "LD_LIBRARY_PATH": ":".join(libraries)}
        os.mkdir(self.dir + "/osd")
        self.run("monmaptool", "--create", "--addv", "a", monitor, "--fsid", str(cluster_id),
                 self.dir + "/monmap")
        self.run("ceph-mon", "--mkfs", "-i", "a", "--monmap", self.dir + "/monmap")
        self.spawn("ceph-mon", "-f", "-i", "a", "--public-addr", monitor.strip("[]"))
        self.run("/usr/bin/python3", "-c", CREATE_OSD)
        self.run("ceph-osd", "--mkfs", "-i", "0")
        self.spawn("ceph-osd", "-f", "-i", "0")
        self.run("radosgw-admin", "user", "create", "--uid=test", "--display-name=test",
                 f"--access-key={KEY_ID}", f"--secret={SECRET}")
        self.spawn("radosgw", "-f")


# `ceph osd create`, without the packages of Ceph's Python tools.
CREATE_OSD = """
import ctypes, sys
rados, cluster = ctypes.CDLL("librados.so.2"), ctypes.c_void_p()
command, none = (ctypes.c_char_p * 1)(b'{"prefix": "osd create"}'), ctypes.c_size_t(0)
sys.exit(rados.rados_create(ctypes.byref(cluster), None) or
         rados.rados_conf_read_file(cluster, None) or rados.rados_connect(cluster) or
         rados.rados_mon_command(cluster, command, ctypes.c_size_t(1), b"", none, *[None] * 4))
"""
