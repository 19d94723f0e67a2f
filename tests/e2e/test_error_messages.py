#!/usr/bin/python3
"""Common failures: each message has the words that people search for, and names no other cause.

The test has its own network and mounts. Its programs lack the capabilities that override
permissions, so a directory without permissions stands for one of another user."""
import ctypes
import errno
import itertools
import os
import re
import resource
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path
from typing import Any

from lib import (BIN, DIR, SKIPPED, Cluster, Node, case, check_output, enter_own_network, free_port,
                 fresh_dir, main, refusal, wait_for)

PATIENCE_S = 60
CLONE_NEWNS, PR_CAPBSET_DROP = 0x20000, 24
CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH, CAP_NET_BIND_SERVICE = 1, 2, 10
OTHER_CLUSTER = "MDAwMDAwMDAwMDAwMDAwMA"
FILES = os.path.join(DIR, "files")
MISSING = FILES + "/missing"
NUMBERS = itertools.count()

ENOENT, EACCES, EISDIR, ENOSPC, EROFS, EMFILE, ECONNREFUSED, EADDRINUSE, EADDRNOTAVAIL = NAMED = [
    os.strerror(getattr(errno, name)) for name in
    "ENOENT EACCES EISDIR ENOSPC EROFS EMFILE ECONNREFUSED EADDRINUSE EADDRNOTAVAIL".split()]
# A message may name one of these only if its row does.
CAUSES = [*NAMED, os.strerror(errno.EIO), "I/O error", "disk failed", "corrupt", "timed out",
          "require SASL", "TLS listener", "broker's listener", "uthentication failed"]


# ---- commands ----
def craft(*words: str, text: str = "") -> str:
    """Runs a command that must fail, and returns its complaint."""
    run = subprocess.run([BIN + "/craft", *words], input=text, capture_output=True, text=True,
                         timeout=PATIENCE_S)
    check_output(words, run.stderr)
    assert run.returncode in (1, 2), (words, run)
    return run.stderr


def must(*words: str, text: str = "") -> None:
    subprocess.run([BIN + "/craft", *words], input=text, text=True, timeout=PATIENCE_S, check=True,
                   stdout=subprocess.DEVNULL)


def file_of(text: str, mode: int = 0o600) -> str:
    path = Path(FILES, f"file-{next(NUMBERS)}")
    path.write_text(text)
    path.chmod(mode)
    return str(path)


def ask(address: str, settings: str = "") -> str:
    return craft("topic", "list", "-b", address, "--timeout", "2",
                 *(["--command-config", file_of(settings)] if settings else []))


def broker_with(config: str) -> str:
    return refusal(BIN + "/craft-broker", "--config", config)


# ---- nodes ----
def new_node(**changes: Any) -> Node:
    """A broker and controller that is not formatted; dots are '_' in settings."""
    controller = f"127.0.0.1:{free_port()}"
    listener = changes.pop("listener", f"PLAINTEXT://127.0.0.1:{free_port()}")
    return Node(f"{FILES}/node-{next(NUMBERS)}", {
        "process.roles": "broker,controller", "node.id": 1,
        "listeners": f"{listener},CONTROLLER://{controller}",
        "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{controller}",
        "craft.disk.reserve.bytes": 0,
        **{name.replace("_", "."): value for name, value in changes.items()}})


def formatted(**changes: Any) -> Node:
    node = new_node(**changes)
    node.format()
    return node


def serving(**changes: Any) -> Node:
    """A running node with the topic t, which has a record."""
    node = formatted(**changes)
    node.start()
    node.wait_for_line("unfenced")
    must("topic", "create", "t", "-b", node.address)
    must("produce", "t", "-b", node.address, text="a\n")
    return node


@cache
def plain() -> Node:
    return serving(craft_http_listener=f"127.0.0.1:{free_port()}")


@cache
def secured() -> Cluster:
    cluster = Cluster("secured", controllers=0, brokers=1, combined=1, secure=True)
    cluster.start()
    must("user", "add", "bob", *as_user(cluster, admin_settings(cluster)), text="secret\n")
    must("topic", "create", "t", *as_user(cluster, admin_settings(cluster)))
    cluster.settle()
    return cluster


def admin_settings(cluster: Cluster) -> str:
    return Path(cluster.command_config()).read_text()


def as_user(cluster: Cluster, settings: str) -> list[str]:
    return ["-b", cluster.bootstrap, "--command-config", file_of(settings)]


def as_bob(password: str = "secret") -> list[str]:
    return as_user(secured(), re.sub("username=.*", f'username="bob" password="{password}";',
                                     admin_settings(secured())))


def trusting() -> str:
    return ("security.protocol=SSL\nssl.truststore.type=PEM\n"
            f"ssl.truststore.location={secured().secure}/ca.pem\n")


def with_stores(keystore: str = "", truststore: str = "", **more: str) -> str:
    return formatted(listener=f"SSL://127.0.0.1:{free_port()}", inter_broker_listener_name="SSL",
                     listener_security_protocol_map="SSL:SSL,CONTROLLER:PLAINTEXT",
                     ssl_keystore_type="PEM", ssl_truststore_type="PEM",
                     ssl_keystore_location=keystore or f"{secured().secure}/node.pem",
                     ssl_truststore_location=truststore or f"{secured().secure}/ca.pem",
                     **more).refuses()


def encrypted_keystore() -> str:
    pem = f"{secured().secure}/node.pem"
    return file_of("".join(subprocess.check_output(["openssl", *words, "-in", pem], text=True)
                           for words in (["pkey", "-aes256", "-passout", "pass:right"], ["x509"])))


def listening_at(address: str) -> str:
    return formatted(listener=f"PLAINTEXT://{address}").refuses()


def complaints(log: str) -> list[str]:
    return re.findall(r"^\S+ (?:WARN|ERROR) .*", log, re.M)


def logged(node: Node, *events: str) -> list[str]:
    """Waits for each event, and returns its last line."""
    for event in events:
        node.wait_for_line(event)
    return [[line for line in node.log().splitlines() if event in line][-1] for event in events]


def with_controller(address: str, *events: str) -> list[str]:
    node = formatted(process_roles="broker", node_id=5, controller_quorum_voters=None,
                     listeners=f"PLAINTEXT://127.0.0.1:{free_port()}",
                     controller_quorum_bootstrap_servers=address, broker_session_timeout_ms=2000,
                     broker_heartbeat_interval_ms=500)
    node.start()
    for event in events:
        wait_for(lambda: re.search(f"{event}.* peer={address} ", node.log()), PATIENCE_S, event)
    lines = logged(node, *events)
    node.kill()
    return lines


# ---- disks ----
@contextmanager
def forbidden(path: str, mode: int = 0) -> Iterator[None]:
    before = os.stat(path).st_mode
    os.chmod(path, mode)
    try:
        yield
    finally:
        os.chmod(path, before)


def small_disk() -> str:
    path = f"{FILES}/disk-{next(NUMBERS)}"
    os.mkdir(path)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none", path], check=True)
    return path


def fill(disk: str) -> None:
    with suppress(OSError), open(disk + "/filler", "ab", buffering=0) as filler:
        while True:
            filler.write(bytes(1 << 20))


def forbidden_log_directory() -> str:
    node = formatted()
    with forbidden(node.path, 0o555):
        return node.refuses()


def format_on_a_full_disk() -> str:
    fill(disk := small_disk())
    return new_node(log_dirs=disk + "/data").format(status=1)


def start_on_a_full_disk() -> str:
    node = formatted(log_dirs=(disk := small_disk()) + "/data")
    fill(disk)
    return node.refuses()


def start_on_a_read_only_disk() -> str:
    node = formatted(log_dirs=(disk := small_disk()) + "/data")
    subprocess.run(["mount", "-o", "remount,bind,ro", disk], check=True)
    return node.refuses()


def format_for_another_cluster() -> str:
    return craft("format", "--config", formatted().properties, "--cluster-id", OTHER_CLUSTER)


def forbidden_partition() -> list[str]:
    node = serving()
    node.stop()
    with forbidden(node.path + "/t-0"):
        return [line for line in complaints(node.refuses()) if " ERROR " in line]


def write_to(node: Node) -> bool:
    """Returns whether the node has exited."""
    subprocess.run([BIN + "/craft", "produce", "t", "-b", node.address, "--timeout", "1"],
                   input=b"b" * 100_000 + b"\n", capture_output=True, timeout=PATIENCE_S)
    return not node.runs()


def forbidden_while_serving() -> list[str]:
    """The new segment is created on another thread than the one that logs."""
    node = serving(log_roll_ms=1)
    with forbidden(node.path + "/t-0", 0o555):
        wait_for(lambda: write_to(node), PATIENCE_S, "a failed write")
        return [line for line in complaints(node.exits(1)) if " ERROR " in line]


def forbidden_checkpoint() -> list[str]:
    node = serving(replica_high_watermark_checkpoint_interval_ms=50)
    os.mkdir(blocked := node.path + "/blocked")
    os.symlink(blocked + "/file", node.path + "/link")
    with forbidden(blocked):
        def fails() -> bool:
            with suppress(FileExistsError):
                os.link(node.path + "/link", node.path + "/replication-offset-checkpoint.tmp",
                        follow_symlinks=False)
            return write_to(node)
        wait_for(fails, PATIENCE_S, "a failed checkpoint")
        return [line for line in complaints(node.exits(1)) if " ERROR " in line]


def limit_of_open_files() -> list[str]:
    node = serving(log_roll_ms=1)
    limits = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
    with subprocess.Popen([BIN + "/craft", "produce", "t", "-b", node.address], text=True,
                          stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as producer:
        def writes(is_done: Callable[[], bool]) -> bool:
            print("b", file=producer.stdin, flush=True)
            return is_done()
        # A write that is already appended would wait for its sync instead of failing.
        print("b", file=producer.stdin, flush=True)
        must("consume", "t", "--from-beginning", "--max-messages", "2", "-b", node.address)
        resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        wait_for(lambda: writes(lambda: "replica: append failed" in node.log()), PATIENCE_S,
                 "a failed write")
        producer.kill()
    node.kill()
    return [line for line in complaints(node.log()) if "replica: append failed" in line]


def disk_fills() -> list[str]:
    node = serving(log_dirs=(disk := small_disk()) + "/data")
    fill(disk)
    write_to(node)
    lines = logged(node, "disk is full")
    node.kill()
    return lines


def wrong_password_in_the_log() -> list[str]:
    craft("topic", "list", *as_bob("wrong"))
    return logged(secured().node("broker-1"), "login refused")


def at_plain(line: str) -> str:
    return craft(*line.split(), "-b", plain().address)


REFUSED = "WARN  lifecycle: registration refused"
UNREACHED = "WARN  net: cannot connect"

# A failure, what provokes it, and the words of its message. Each of several lines has them all.
FAILURES: list[tuple[str, Callable[[], str | list[str]], list[str]]] = [
    ("missing --config", lambda: broker_with(MISSING), [MISSING, ENOENT]),
    ("format, missing --config",
     lambda: craft("format", "--config", MISSING, "--cluster-id", OTHER_CLUSTER),
     [MISSING, ENOENT]),
    ("unreadable --config", lambda: broker_with(file_of("", 0)), [FILES, EACCES]),
    ("--config is a directory", lambda: broker_with(FILES), [FILES, EISDIR]),
    ("missing --command-config", lambda: at_plain(f"topic list --command-config {MISSING}"),
     [MISSING, ENOENT]),
    ("missing keystore", lambda: with_stores(keystore=MISSING), [MISSING, ENOENT]),
    ("missing truststore", lambda: with_stores(truststore=MISSING), [MISSING, ENOENT]),
    ("missing reassignment", lambda: at_plain(f"partition reassign apply {MISSING}"),
     [MISSING, ENOENT]),
    ("missing segment", lambda: craft("log", "dump", MISSING), [MISSING, ENOENT]),
    ("missing export", lambda: craft("metadata", "import", MISSING, "--log-dir", formatted().path),
     [MISSING, ENOENT]),
    ("missing metadata log", lambda: craft("metadata", "show", "--log-dir", MISSING),
     [MISSING, ENOENT]),
    ("missing password file", lambda: new_node().format("--add-user", f"a={MISSING}", status=1),
     [MISSING, ENOENT]),
    ("port in use", lambda: listening_at(plain().address), ["127.0.0.1:", EADDRINUSE]),
    ("address of another machine", lambda: listening_at("192.0.2.1:9092"),
     ["192.0.2.1:9092", EADDRNOTAVAIL]),
    ("privileged port", lambda: listening_at("127.0.0.1:92"), ["127.0.0.1:92", EACCES]),
    ("forbidden log directory", forbidden_log_directory, [FILES, EACCES]),
    ("format, full disk", format_on_a_full_disk, [FILES, ENOSPC]),
    ("start, full disk", start_on_a_full_disk, [FILES, ENOSPC]),
    ("start, read-only disk", start_on_a_read_only_disk, [FILES, EROFS]),
    ("unformatted directory", lambda: new_node().refuses(),
     [FILES, "has no meta.properties", "craft format"]),
    ("another cluster's directory", format_for_another_cluster,
     [FILES, f"cluster.id {Node.cluster_id}", f"--cluster-id is {OTHER_CLUSTER}"]),
    ("another node's directory",
     lambda: new_node(log_dirs=formatted().path, node_id=2,
                      controller_quorum_voters="2@127.0.0.1:1").refuses(),
     [FILES, "node.id=1", "another node"]),
    ("directory in use", lambda: new_node(log_dirs=plain().path).refuses(),
     [FILES, "another process", "lock"]),
    ("forbidden partition", forbidden_partition, [FILES, EACCES]),
    ("forbidden partition, while serving", forbidden_while_serving, [FILES, EACCES]),
    ("forbidden checkpoint", forbidden_checkpoint, [FILES, EACCES]),
    ("limit of open files", limit_of_open_files, [FILES, EMFILE, "ulimit -n"]),
    ("disk fills", disk_fills, [FILES, "disk is full", "free space"]),
    ("wrong password", lambda: craft("topic", "list", *as_bob("wrong")),
     ["Authentication failed", "SCRAM-SHA-512"]),
    ("wrong password, log", wrong_password_in_the_log,
     ["peer=127.0.0.1", "authentication failed: wrong password"]),
    ("plaintext to TLS", lambda: ask(secured().bootstrap), ["127.0.0.1:", "TLS listener"]),
    ("TLS to plaintext", lambda: ask(plain().address, trusting()), ["127.0.0.1:", "TLS handshake"]),
    ("SSL to SASL_SSL", lambda: ask(secured().bootstrap, trusting()),
     ["127.0.0.1:", "require SASL"]),
    ("untrusted CA", lambda: ask(secured().bootstrap, "security.protocol=SSL\n"),
     ["127.0.0.1:", "certificate"]),
    ("unknown host", lambda: ask("nohost.invalid:9092"),
     ["nohost.invalid", "Name or service not known"]),
    ("closed port", lambda: ask("127.0.0.1:1"), ["127.0.0.1:1", ECONNREFUSED]),
    ("the console's port", lambda: ask(plain().settings["craft.http.listener"]),
     ["127.0.0.1:", "timed out"]),
    ("controller's port closed", lambda: with_controller("127.0.0.1:1", REFUSED, UNREACHED),
     [ECONNREFUSED]),
    ("plaintext to a TLS controller",
     lambda: with_controller(secured().quorum_address("broker-1"), REFUSED, UNREACHED),
     ["TLS listener"]),
    ("a broker's port as controller", lambda: with_controller(plain().address, REFUSED),
     ["broker's listener"]),
    ("bad number in a setting", lambda: new_node(num_partitions="abc").refuses(),
     ["num.partitions", "abc", "whole number"]),
    ("bad feature level", lambda: at_plain("feature upgrade group.version=x"),
     ["invalid feature level", "group.version=x", "expected a number"]),
    ("bad quota", lambda: at_plain("quota set user a producer_byte_rate=fast"),
     ["invalid quota", "fast", "expected a number"]),
    ("bad ACL operation", lambda: at_plain("acl add allow User:a reed topic t"),
     ["unknown operation", "reed", "read"]),
    ("bad topic setting", lambda: at_plain("topic create u --config retention.ms=1day"),
     ["Invalid value 1day", "retention.ms"]),
    ("too many replicas", lambda: at_plain("topic create u --replication-factor 3"),
     ["replication factor of 3", "only 1 broker"]),
    ("create, denied", lambda: craft("topic", "create", "u", *as_bob()),
     ["u: ", "authorization failed"]),
    ("produce, denied", lambda: craft("produce", "t", *as_bob(), text="a\n"),
     ["t: ", "authorization failed"]),
    ("wrong keystore password",
     lambda: with_stores(keystore=encrypted_keystore(), ssl_key_password="wrong"),
     [FILES, "password"]),
    ("unknown topic", lambda: at_plain("topic describe nope"), ["nope", "unknown topic"]),
]


def faults_of(message: str, words: list[str]) -> list[str]:
    return ([f"lacks {word!r}" for word in words if word not in message] +
            [f"names {cause!r}" for cause in CAUSES
             if cause in message and not any(cause in word for word in words)])


@case
def failures_name_their_cause() -> None:
    wrong = []
    for name, provoke, words in FAILURES:
        try:
            said = provoke()
        except (AssertionError, subprocess.SubprocessError) as error:
            wrong.append(f"{name} was not provoked: {error}")
            continue
        if isinstance(said, str):
            said = [re.sub(r"(?m)^\S+ INFO .*\n", "", said).strip()]
        for message in said or [""]:
            print(f"{name}: {message}", flush=True)
            wrong += [f"{name} {fault}: {message}" for fault in faults_of(message, words)]
    assert not wrong, "\n".join(wrong)


@case
def a_directory_without_a_cluster_is_named() -> None:
    for verb, status in ("status", 1), ("stop", 0), ("kill", 1), ("logs", 1), ("wipe", 0):
        run = subprocess.run([BIN + "/craft", "cluster", verb, "--dir", MISSING], text=True,
                             capture_output=True, timeout=PATIENCE_S)
        assert f"no cluster in {os.path.realpath(MISSING)}" in run.stderr, run
        assert (run.returncode, run.stdout) == (status, ""), run


def enter_own_machine() -> None:
    enter_own_network()
    libc = ctypes.CDLL(None)
    if "CRAFT_OWN_NETWORK" not in os.environ or libc.unshare(CLONE_NEWNS) != 0:
        print("it needs user namespaces")
        sys.exit(SKIPPED)
    for capability in CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH, CAP_NET_BIND_SERVICE:
        assert libc.prctl(PR_CAPBSET_DROP, ctypes.c_ulong(capability)) == 0
    fresh_dir("files")
    subprocess.run(["mount", "--bind", file_of("passwd: files\nhosts: files\n"),
                    "/etc/nsswitch.conf"], check=True)


enter_own_machine()
main(own_clusters=True)
