#!/usr/bin/python3
"""The files of `make dist`. The tarball runs as an ordinary user in a root that has only glibc
2.17, with the system calls of Linux 3.10. The RPM is installed into an overlay of this machine.
Needs root.

    tests/dist/platforms.py [WORD…]
"""
import functools
import json
import os
import shlex
import shutil
import sys
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[1:1] = [f"{ROOT}/tests/e2e", f"{ROOT}/tests"]
sys.path.append(f"{ROOT}/jepsen")
import isolate
import registry
import tiers
from confluent_kafka import Producer
from harness.base import DIR, SKIPPED, fresh_dir, wait_for
from harness.cases import case, main
from harness.crashes import check_crash_report
from harness.node import CLUSTER_ID, Node
from isolate import must
from kdc_and_ldap import ALIAS, listing_as, servers, variables_of
from mock_s3 import MockS3
from network import Network
from old_site import write
from stores import new_certificate
from zookeeper import ZooKeeper, load, unpack

PACKAGES = ROOT / "build/dist/packages"
GLIBC = ROOT / "build/roots/dist/x86_64-conda-linux-gnu/sysroot/lib64"
OLD_KERNEL = f"{ROOT}/tests/dist/old_kernel.py"
STORES = ROOT / "tests/unit/security/stores"
USER, HOME = "4711", "/srv/kafka"
INSTALLED = f"{HOME}/any directory"
RHEL_CAS = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
DEADLINE_S = 60


def package(suffix: str) -> str:
    [path] = PACKAGES.glob(f"*{suffix}")
    return str(path)


@functools.cache
def unpacked() -> str:
    folder = fresh_dir("unpacked")
    must("tar", "-xf", package(".tar.gz"), "--strip-components=1", "-C", folder)
    return folder


@functools.cache
def network() -> Network:
    return Network()


class OldRoot:
    def __init__(self, name: str) -> None:
        self.path = fresh_dir(name)
        self.home = self.path + HOME
        for source, target in ((GLIBC, "/lib64"), (unpacked(), INSTALLED), ("/proc", "/proc"),
                               ("/dev", "/dev")):
            os.makedirs(self.path + target)
            must("mount", "--bind", "-o", "ro", str(source), self.path + target)
        must("mount", "-t", "tmpfs", "none", f"{self.path}/dev/shm")
        os.chown(self.home, int(USER), int(USER))
        write(f"{self.path}/etc/passwd", f"kafka:x:{USER}:{USER}::{HOME}:\n")
        write(f"{self.path}/etc/hosts", "127.0.0.1 localhost zookeeper.test\n")
        write(f"{self.path}/etc/nsswitch.conf", "hosts: files dns\n")

    def command(self, line: str) -> list[str]:
        return [OLD_KERNEL, "env", "-i", f"PATH={INSTALLED}/bin:{INSTALLED}/lib/craft/bin",
                f"HOME={HOME}", "/usr/bin/unshare", "--root", self.path, "--wd", HOME,
                "--setuid", USER, "--setgid", USER, *shlex.split(line)]

    def run(self, line: str, text: str = "") -> str:
        return must(*self.command(line), text=text)

    def refusal(self, line: str) -> str:
        try:
            printed = self.run(line)
        except RuntimeError as error:
            return str(error)
        raise AssertionError(f"{line} has succeeded: {printed}")

    def check_round_trip(self, connection: str) -> None:
        self.run(f"craft topic create orders {connection}")
        self.run(f"craft produce orders {connection}", text="hello\n")
        assert self.run(f"craft consume orders --from-beginning --until-end {connection}") == \
            "hello\n"


@case
def checksums_versions_and_licenses_come_along() -> None:
    checked = must("env", "-C", str(PACKAGES), "sha256sum", "--check", "SHA256SUMS")
    assert len(checked.splitlines()) == len(os.listdir(PACKAGES)) - 1, checked
    docs = Path(unpacked(), "share/doc/craft")
    rows = [line.split("\t") for line in (docs / "bundled.tsv").read_text().splitlines()[1:]]
    assert all(all(row) and (docs / "licenses" / row[0]).stat().st_size for row in rows), rows
    versions = {row[0]: row[1] for row in rows}
    assert {"libcurl", "openldap", "libstdcxx", "libavro", "xxhash"} <= set(versions), versions
    assert f"OpenSSL {versions['openssl']} ".encode() in \
        Path(unpacked(), "lib/craft/lib/libcrypto.so.3").read_bytes()


@case
def no_file_names_a_directory_of_the_build() -> None:
    for path in Path(unpacked()).rglob("*"):
        assert not path.is_file() or bytes(ROOT / "build") not in path.read_bytes(), path


@case
def the_units_name_no_group_of_system_calls() -> None:
    units = list(Path(unpacked()).glob("lib/systemd/system/*"))
    assert len(units) == 2 and not any("SystemCallFilter" in unit.read_text() for unit in units)


@case
def every_program_is_there() -> None:
    assert set(os.listdir(Path(unpacked(), "bin"))) == \
        {path.name for path in ROOT.glob("build/dist/bin/craft*")}
    assert "usage: craft dev" in OldRoot("dev").run("craft-dev --help")


@case
def the_root_and_the_kernel_are_old() -> None:
    assert "version 2.17" in OldRoot("old").run("/lib64/libc.so.6")
    getrandom = "import ctypes; print(ctypes.CDLL(None).syscall(318, None, 0, 0))"
    assert must(sys.executable, "-c", getrandom) == "0\n"
    assert must(OLD_KERNEL, sys.executable, "-c", getrandom) == "-1\n"


def start_secured(root: OldRoot, hosts: dict[int, str]) -> list[Node]:
    """A controller and a broker on each host, as in docs/operators/install.md."""
    quorum = ",".join(f"{host}:9093" for host in hosts.values())

    def start(role: str, number: int, node_id: int, listeners: str, option: str = "") -> Node:
        name = f"{role}-{node_id}"
        root.run(f"craft secure init secure --node {name}={hosts[number]}")
        write(f"{root.home}/{name}.properties",
              f"process.roles={role}\nnode.id={node_id}\nlog.dirs={HOME}/{name}\n"
              f"listeners={listeners.format('')}\n"
              f"advertised.listeners={listeners.format(hosts[number])}\n"
              f"controller.quorum.bootstrap.servers={quorum}\ndefault.replication.factor=3\n"
              + Path(root.home, f"secure/{name}.properties").read_text())
        root.run(f"craft format --config {name}.properties --cluster-id {CLUSTER_ID} {option}")
        node = Node(f"{root.home}/{name}", command=[
            *network().inside(f"node-{number}"),
            *root.command(f"craft-{role} --config {name}.properties")])
        node.start()
        return node

    admin = "--command-config secure/admin-controllers.properties --timeout 60"
    for number in hosts:
        start("controller", number, 3000 + number, "CONTROLLER://{0}:9093",
              "--standalone" if number == 1 else "--no-initial-controllers")
        if number > 1:
            root.run(f"craft quorum add {3000 + number} --bootstrap-controller {quorum} {admin}")
    brokers = [start("broker", number, number, "CLIENT://{0}:9092,NODES://{0}:9094")
               for number in hosts]
    root.run(f"craft ready --brokers 3 -b {hosts[1]}:9094 {admin}")
    root.run("craft secure init secure --client shop")
    for user in "admin", "shop":
        root.run(f"craft user add {user} -b {hosts[1]}:9094 {admin}",
                 text=Path(root.home, f"secure/{user}.password").read_text())
    return brokers


@case
def a_secured_cluster_finds_its_nodes_in_dns() -> None:
    root, hosts = OldRoot("secured"), {}
    for number in 1, 2, 3:
        network().add(f"node-{number}")
        hosts[number] = network().host_name(f"node-{number}")
    shutil.copy("/etc/resolv.conf", f"{root.path}/etc")  # the network's own
    brokers = start_secured(root, hosts)
    as_user = f"-b {hosts[1]}:9092 --command-config secure/%s.properties"
    root.check_round_trip(as_user % "admin")
    assert "authoriz" in root.refusal(f"craft topic delete orders {as_user % 'shop'}").lower()
    check_crash_report(brokers[2], f"{unpacked()}/bin/craft-broker")
    root.run(f"craft produce orders --timeout 60 {as_user % 'admin'}", text="again\n")
    brokers[2].start()
    root.run(f"craft ready --brokers 3 --in-sync --timeout 60 {as_user % 'admin'}")

    # Without a truststore, the machine's CAs count. This keystore needs OpenSSL's legacy ciphers.
    shutil.copy(STORES / "old.p12", root.home)
    lines = Path(root.home, "secure/admin.properties").read_text().splitlines()
    write(f"{root.home}/secure/system.properties", "\n".join([
        *(line for line in lines if "truststore" not in line),
        "ssl.keystore.location=old.p12", "ssl.keystore.password=secret1"]))
    assert "certificate" in root.refusal(f"craft topic list --timeout 3 {as_user % 'system'}")
    write(root.path + RHEL_CAS, Path(root.home, "secure/ca.pem").read_text())
    assert "orders" in root.run(f"craft topic list {as_user % 'system'}")


@case
def a_migration_is_planned_from_a_real_zookeeper() -> None:
    root = OldRoot("migration")
    unpack(root.home, "broker-1")
    must("chown", "-R", USER, f"{root.home}/broker-1")
    with ZooKeeper(f"{DIR}/zookeeper") as server:
        write(f"{root.home}/server.properties", f"broker.id=1\nlog.dirs={HOME}/broker-1\n"
              f"zookeeper.connect=zookeeper.test:{server.port}\n")
        printed = root.run("craft migrate plan --broker server.properties --state state "
                           "--write new --controllers kafka-1,kafka-2,kafka-3")
    assert json.loads(load("tree.json")["/cluster/id"]["data"])["id"] in printed, printed
    assert "kafka-3:9093" in Path(root.home, "new/broker-1.properties").read_text()


@case
def a_local_cluster_uploads_to_s3_and_decodes_records() -> None:
    root, certificate = OldRoot("local"), new_certificate()
    write(root.path + RHEL_CAS, Path(certificate[0]).read_text())
    s3, schemas = MockS3(certificate), registry.Registry()
    by_role = [*s3.settings(with_keys=False), "craft.remote.s3.credentials=instance",
               f"craft.remote.s3.credentials.endpoint={s3.url}"]
    settings = [*tiers.settings(by_role), *map("=".join, schemas.settings.items())]
    root.run("craft cluster start --combined 1 --brokers 1 --console --port-base 21091 "
             + " ".join(f"--override {pair}" for pair in settings))
    root.run("craft topic create orders --config remote.storage.enable=true -b localhost:21092")
    producer = Producer({"bootstrap.servers": "127.0.0.1:21092"})
    for value, _ in registry.GOOD:
        producer.produce("orders", value, partition=0)
    assert producer.flush(DEADLINE_S) == 0
    for offset, (_, text) in enumerate(registry.GOOD):
        url = f"http://127.0.0.1:25092/console/message?topic=orders&decode=1&offset={offset}"
        assert urllib.request.urlopen(url, timeout=DEADLINE_S).read().decode() == text
    wait_for(lambda: any(registry.GOOD[0][0] in data for data in list(s3.objects.values())),
             DEADLINE_S, "an upload")
    root.run("craft cluster stop")


@case
def a_node_runs_from_kafkas_variables_and_stops_by_its_tool() -> None:
    root = OldRoot("run")
    command = root.command("craft run")
    command.insert(command.index(f"HOME={HOME}"), f"KAFKA_LOG_DIRS={HOME}/data")
    node = Node(f"{root.home}/node", command=command)
    node.start()
    root.run("craft ready --timeout 60 -b localhost:9092")
    root.check_round_trip("-b localhost:9092")
    assert not os.listdir(f"{root.path}/dev/shm")
    root.run("kafka-server-stop.sh")  # it sees only this test's processes
    node.exits(0)


@case
def kerberos_and_ldap_work_with_the_bundled_libraries() -> None:
    root = OldRoot("directory")
    write(f"{root.path}/etc/hosts", f"127.0.0.1 localhost {ALIAS}\n")
    must("install", "-d", "-m", "1777", f"{root.path}/var/tmp")  # for the replay cache
    with servers(f"{root.path}/etc", "/etc") as settings:
        command = root.command("craft run")
        at = command.index(f"HOME={HOME}")
        settings["log.dirs"] = f"{HOME}/data"
        command[at:at] = map("=".join, variables_of(settings).items())
        node = Node(f"{root.home}/node", command=command)
        node.start()
        root.run("craft ready --timeout 60 -b localhost:9094")
        for name in "kerberos", "ldap":
            root.run(listing_as("/etc", name))
        assert "uthentication failed" in root.refusal(listing_as("/etc", "wrong"))
        assert "Invalid credentials" in node.log()
        node.stop()


@case
def the_rpm_is_installed_replaced_and_removed() -> None:
    root, upper, work = folders = [isolate.scratch(name) for name in ("rpm", "upper", "work")]
    must("mkdir", *folders)
    must("mount", "-t", "overlay", "-o", f"lowerdir=/,upperdir={upper},workdir={work}", "rpm", root)
    for path in "/proc", "/dev":
        must("mount", "--bind", path, root + path)
    os.makedirs(f"{root}/run/systemd/system", exist_ok=True)
    os.chmod(write(f"{root}/usr/bin/systemctl", '#!/bin/sh\necho "systemctl $*"\n'), 0o755)
    shutil.copy(package(".rpm"), f"{root}/craft.rpm")

    def shell(script: str) -> list[str]:
        return must("chroot", root, "sh", "-ec", script).splitlines()

    rpm, reload = "rpm --force-debian --nodeps", "systemctl daemon-reload"
    features = {line.split()[0] for line in shell("rpm -qp --requires craft.rpm | grep rpmlib")}
    assert features == {f"rpmlib({name})" for name in (  # all are older than RHEL 7
        "CompressedFileNames", "FileDigests", "PayloadFilesHavePrefix")}, features
    assert shell(f"{rpm} --install craft.rpm") == [reload]
    assert shell("stat -c '%U:%G %a' /etc/craft /var/lib/craft") == \
        ["root:craft 750", "craft:craft 750"]
    for unit in "craft-broker@.service", "craft-controller@.service":
        assert Path(root, "usr/lib/systemd/system", unit).read_text() == \
            Path(ROOT, "packaging", unit).read_text().replace("@BINDIR@", "/usr/bin") \
            .replace("SystemCallFilter=@system-service\n", "")
    assert Path(root, "usr/lib/craft/admin.sh").read_bytes() == \
        Path(unpacked(), "lib/craft/admin.sh").read_bytes() == \
        Path(ROOT, "packaging/admin.sh").read_bytes()
    shell("cp /usr/share/doc/craft/examples/broker-1.properties /etc/craft\n"
          "runuser -u craft -- /usr/bin/craft format --config /etc/craft/broker-1.properties "
          f"--cluster-id {CLUSTER_ID}")
    # As an upgrade does, this also runs the scripts of the package that leaves.
    assert shell(f"{rpm} --reinstall craft.rpm") == [reload, reload]
    assert shell(f"{rpm} --erase craft") == [
        *(f"systemctl stop craft-{role}@*.service" for role in ("broker", "controller")), reload]
    assert not os.path.exists(f"{root}/usr/lib/craft")
    shell("ls /etc/craft/broker-1.properties /var/lib/craft/broker-1/meta.properties")


def run_cases() -> int:
    network()  # also brings up the loopback device
    main(own_clusters=True)


if why := isolate.why_not():
    print(why)
    sys.exit(SKIPPED)
sys.exit(isolate.run(run_cases))
