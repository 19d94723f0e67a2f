#!/usr/bin/python3
"""`craft secure` keeps the mode of its directory whatever files are missing, and renews keys."""
import shutil
import ssl
from pathlib import Path
from typing import Any

from cli_lib import FAILED, USAGE, craft
from lib import Cluster, case, fresh_dir, main, unique


def init(directory: Path, *words: str, status: int = 0) -> str:
    return str(craft("secure", "init", str(directory), *words, status=status)[1])


def new_directory(*words: str, is_recorded: bool = True) -> Path:
    """Releases before 0.4.0 wrote the same files, but not the last line of ca.key."""
    directory = Path(fresh_dir(unique("secure")))
    init(directory, "--node", "first=localhost,127.0.0.1", "--client", "shop", *words)
    if not is_recorded:
        key = directory / "ca.key"
        key.write_text(key.read_text().split("#")[0])
    return directory


def with_only(directory: Path, *names: str) -> Path:
    copy = Path(fresh_dir(unique("copy")))
    for name in "ca.pem", "ca.key", *names:
        shutil.copy(directory / name, copy)
    return copy


def adds_passwords(directory: Path, *words: str) -> bool:
    """Whether a new node gets an authorizer and SASL, and a new client a password."""
    init(directory, "--node", "new=localhost", "--client", "intern", *words)
    node = (directory / "new.properties").read_text()
    [verdict] = {"authorizer.class.name" in node, "CLIENT:SASL_SSL" in node,
                 (directory / "intern.password").exists(), not (directory / "intern.pem").exists()}
    return verdict


@case
def the_mode_needs_no_file_but_those_of_the_ca() -> None:
    passwords, certificates = new_directory(), new_directory("--certificates")
    assert adds_passwords(with_only(passwords))
    assert adds_passwords(with_only(passwords), "--certificates")
    assert not adds_passwords(with_only(certificates))
    assert "was made with --certificates" in init(certificates, "--passwords", status=USAGE)
    for name in "ca.pem", "ca.key":
        directory = with_only(passwords)
        (directory / name).unlink()
        assert name in init(directory, "--certificates", status=FAILED)


@case
def the_mode_of_an_older_directory_is_inferred_or_asked_for() -> None:
    passwords = new_directory(is_recorded=False)
    certificates = new_directory("--certificates", is_recorded=False)
    for path in passwords.iterdir():
        if path.suffix not in (".pem", ".key", ".token"):
            assert adds_passwords(with_only(passwords, path.name)), path
    assert not adds_passwords(with_only(certificates, "admin.conf"))
    assert not adds_passwords(with_only(certificates, "admin.properties"))
    unknown = with_only(passwords, "admin.pem", "first.pem")
    shutil.copy(certificates / "first.properties", unknown)  # as 0.3.0 could write it here
    assert "does not show how" in init(unknown, "--node", "new=localhost", status=USAGE)
    assert adds_passwords(unknown, "--passwords")
    assert "first.properties has no authorizer" in init(unknown, "--client", "other")


def certificate(path: Path) -> Any:
    return ssl._ssl._test_decode_cert(str(path))  # type: ignore[attr-defined]


@case
def renewal_changes_only_keys_and_dates() -> None:
    directory = new_directory("--certificates", "--days", "1")
    shutil.copy(new_directory() / "first.pem", directory / "foreign.pem")
    (directory / "first.pem").chmod(0o640)
    before = {path.name: path.read_bytes() for path in directory.iterdir()}
    old = {name: certificate(directory / f"{name}.pem") for name in ("first", "admin", "shop")}

    def changed() -> set[str]:
        return {path.stem for path in directory.iterdir() if path.read_bytes() != before[path.name]}

    for wrong in "foreign", "ca", "nobody":
        craft("secure", "renew", str(directory), "shop", wrong, status=FAILED)
    assert not changed()
    craft("secure", "renew", str(directory), "shop")
    assert changed() == {"shop"}
    assert "foreign.pem is skipped" in craft("secure", "renew", str(directory))[1]
    assert changed() == set(old)
    for name, was in old.items():
        now = certificate(directory / f"{name}.pem")
        assert all(now.get(key) == was.get(key) for key in ("subject", "issuer", "subjectAltName"))
        seconds = [ssl.cert_time_to_seconds(each["notAfter"]) for each in (was, now)]
        assert round((seconds[1] - seconds[0]) / 86400) == 824
    assert (directory / "first.pem").stat().st_mode & 0o777 == 0o640
    assert "the CA expires in" in craft("secure", "renew", str(directory), "--days", "4000")[1]


@case
def a_local_cluster_with_keys_does_not_start_open() -> None:
    directory = Path(Cluster("forgotten", controllers=1, brokers=1).dir)
    (directory / "secure").mkdir(parents=True)
    (directory / "cluster.conf").write_text("controllers=1\nbrokers=1\n")
    said = craft("cluster", "start", "--dir", str(directory), "--bin", "/none", status=FAILED)[1]
    assert "give --secure or --certificates" in said, said


main(own_clusters=True)
