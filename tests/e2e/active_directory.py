#!/usr/bin/python3
"""The manual's section on Active Directory and its export script, against Samba as the domain
controller. Samba runs from build/roots/samba, in namespaces with only a loopback device.
Needs root."""
import json
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from console_client import craft, with_pages
from lib import DIR, ROOT, SKIPPED, Error, case, main, wait_for
from manual.pages import blocks_in
from old_site import make_stores, write
from slapd import export_groups
from wire import Connection

sys.path.append(f"{ROOT}/jepsen")
import isolate
from isolate import must

SAMBA = isolate.scratch("samba")
URL, DOMAIN = "ldaps://127.0.0.1", "dc=example,dc=org"
PASSWORD = "Long-enough-1"
CROWD = 1600  # more than a page, and than the values of `member` that Microsoft's server returns


def samba_tool(*words: str) -> None:
    must("chroot", SAMBA, "/usr/bin/samba-tool", *words)


def start_samba() -> None:
    """It ends with the namespaces, and its files are in an overlay."""
    upper, work = isolate.scratch("upper"), isolate.scratch("work")
    must("mkdir", SAMBA, upper, work)
    must("mount", "-t", "overlay", "-o",
         f"lowerdir={ROOT}/build/roots/samba,upperdir={upper},workdir={work}", "samba", SAMBA)
    for path in "/proc", "/dev":
        must("mount", "--mkdir", "--rbind", path, SAMBA + path)
    must("mkdir", "-p", f"{SAMBA}/tmp", f"{SAMBA}/run/samba", f"{SAMBA}/var/log/samba")
    write(f"{SAMBA}/etc/passwd", "root:x:0:0::/:\nnobody:x:65534:65534::/:\n")
    write(f"{SAMBA}/etc/group", "root:x:0:\nusers:x:100:\nnogroup:x:65534:\n")
    make_stores(f"{SAMBA}/tls")
    options = {"interfaces": "127.0.0.1", "bind interfaces only": "yes",
               "server services": "ldap", "tls keyfile": "/tls/node.key",
               "tls certfile": "/tls/node.pem", "tls cafile": "/tls/ca.pem",
               "vfs objects": "acl_xattr xattr_tdb", "xattr_tdb:file": "/tmp/xattr.tdb"}
    samba_tool("domain", "provision", "--realm=EXAMPLE.ORG", "--domain=EXAMPLE", "--host-name=dc-1",
               "--host-ip=127.0.0.1", "--dns-backend=NONE", f"--adminpass={PASSWORD}",
               *(f"--option={name}={value}" for name, value in options.items()))
    with open(f"{DIR}/samba.log", "w", encoding="utf-8") as log:
        subprocess.Popen(["chroot", SAMBA, "/usr/sbin/samba", "--foreground", "--debug-stdout",
                          "--model=single"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    wait_for(lambda: socket.create_connection(("127.0.0.1", 636)), 120, "Samba").close()


def change(*entries: str) -> None:
    """Applies LDIF as the administrator. An entry without a changetype is added."""
    must("env", f"LDAPTLS_CACERT={SAMBA}/tls/ca.pem", "ldapadd", "-x", "-H", URL,
         "-D", "EXAMPLE\\Administrator", "-w", PASSWORD, text="\n".join(entries))


def person(name: str, account: str, *lines: str) -> str:
    return "\n".join([f"dn: cn={name},cn=users,{DOMAIN}", "objectClass: user",
                      f"sAMAccountName: {account}", *lines, ""])


def group(name: str, *members: str) -> str:
    return "\n".join([f"dn: cn={name},ou=groups,{DOMAIN}", "objectClass: group",
                      *(f"member: {member},{DOMAIN}" for member in members), ""])


def export() -> subprocess.CompletedProcess[str]:
    return export_groups(DIR, PASSWORD, URL=URL)


def prepare() -> None:
    os.makedirs(DIR, exist_ok=True)
    must("ip", "link", "set", "lo", "up")
    start_samba()
    shutil.copy(f"{SAMBA}/tls/ca.pem", f"{DIR}/ldap-ca.pem")
    crowd = [f"user-{number}" for number in range(CROWD)]
    change(f"dn: ou=groups,{DOMAIN}\nobjectClass: organizationalUnit\n",
           person("Doe\\, John", "JDoe", "userPrincipalName: john.doe@example.org"),
           *(person(name, name) for name in ("craft", "reports", "disabled", *crowd)),
           group("interns", "cn=Doe\\, John,cn=users"), group("empty"),
           group("contractors", "cn=interns,ou=groups"),
           group("crowd", *(f"cn={name},cn=users" for name in crowd)))
    for name in "JDoe", "craft", "reports", "disabled":  # this also enables them
        samba_tool("user", "setpassword", name, f"--newpassword={PASSWORD}")
    samba_tool("user", "disable", "disabled")


@case
def the_script_exports_nested_and_large_groups() -> None:
    run = export()
    assert run.returncode == 0, run.stderr
    assert json.loads(Path(DIR, "groups.json").read_text()) == {
        "interns": ["User:jdoe"], "contractors": ["User:jdoe"], "empty": [],
        "crowd": sorted(f"User:user-{number}" for number in range(CROWD))}


@case
def an_account_has_one_name_and_its_groups_deny() -> None:
    def describe(user: str, password: str = PASSWORD) -> int:
        """The error of the authentication, or else that of the topic."""
        with Connection("127.0.0.1", node.port, 60) as connection:
            connection.call("SaslHandshake", 1, Mechanism="PLAIN")
            token = f"\0{user}\0{password}".encode()
            return int(connection.call("SaslAuthenticate", 2, AuthBytes=token)["ErrorCode"] or
                       connection.call("Metadata", 8, Topics=[{"Name": "t"}])["Topics"][0]
                       ["ErrorCode"])

    assert export().returncode == 0
    [block] = blocks_in("security#Active Directory")
    text = block.text.replace("ldaps://dc-1.example.org", URL).replace("/etc/craft", DIR)
    node = with_pages("node", craft_authorizer_groups_file=f"{DIR}/groups.json")
    node.settings |= dict(line.split("=", 1) for line in text.splitlines())
    with node:
        node.create_topic("t")
        node.allow("*", ("READ", "TOPIC", "t"))
        node.deny("Group:contractors", ("ALL", "TOPIC", "t"))
        assert (describe("reports"), describe("jdoe")) == (0, Error.TOPIC_AUTHORIZATION_FAILED)
        for user, password, reason in (("reports", "wrong", "data 52e"),
                                       ("disabled", PASSWORD, "data 533"),
                                       ("john.doe", PASSWORD, ""), ("JDoe", PASSWORD, "")):
            assert describe(user, password) == Error.SASL_AUTHENTICATION_FAILED, user
            node.wait_for_line(reason)

        change(f"dn: cn=contractors,ou=groups,{DOMAIN}\nchangetype: delete\n")
        assert export().returncode == 0
        node.wait_for_line("it leaves out Group:contractors")
        assert describe("jdoe") == Error.TOPIC_AUTHORIZATION_FAILED
        assert "Group:contractors" in craft(node, "doctor", status=1)

        node.restart({"craft.sasl.ldap.user.dn": "{0}@example.org"})  # what the manual warns of
        assert describe("john.doe") == 0


def run_cases() -> int:
    prepare()
    main(own_clusters=True)


if why := isolate.why_not():
    print(why)
    sys.exit(SKIPPED)
sys.exit(isolate.run(run_cases))
