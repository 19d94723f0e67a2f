"""The file of --nodes: a line for each host.

    ROLES  [USER@]HOST  [address=IPV4]  [dir=PATH]      # comment
"""
import ipaddress
import re
from dataclasses import dataclass

from failure import Unusable

ROLES = ("controller", "broker")
DESTINATION = re.compile(r"(\w[\w.-]*@)?\w[\w.-]*", re.ASCII)  # never an option of ssh
DIRECTORY = re.compile(r"/[\w./-]*", re.ASCII)  # needs no quoting in log.dirs
FILE_BYTES_MAX = 1 << 16
HOSTS_MAX = 100


@dataclass
class Entry:
    roles: list[str]  # a process for each
    destination: str  # for ssh
    address: str = ""  # where its nodes listen; "": where SSH arrives
    directory: str = "/var/tmp"  # the test makes a directory of its own in there


def parse_line(words: list[str]) -> Entry:
    roles = words[0].lower().split(",")
    if len(words) < 2 or not set(roles) <= set(ROLES) or len(set(roles)) < len(roles):
        raise ValueError("expected controller, broker or controller,broker, and then a host")
    if not DESTINATION.fullmatch(words[1]):
        raise ValueError(f"{words[1]}: expected HOST or USER@HOST; a port belongs in SSH's config")
    entry = Entry(roles, words[1])
    for word in words[2:]:
        name, _, value = word.partition("=")
        if name.lower() == "address":
            entry.address = str(ipaddress.IPv4Address(value))
        elif name.lower() == "dir" and DIRECTORY.fullmatch(value):
            entry.directory = value
        else:
            raise ValueError(f"{word}: expected address=IPV4 or dir=/ABSOLUTE/PATH")
    return entry


def parse(text: str, path: str) -> list[Entry]:
    entries: dict[str, Entry] = {}
    for number, line in enumerate(text.splitlines(), 1):
        words = re.sub(r"\s*([,=])\s*", r"\1", line.partition("#")[0]).split()
        try:
            if words:
                entry = parse_line(words)
                host = entry.destination.rpartition("@")[2].lower()
                if entries.setdefault(host, entry) is not entry:
                    raise ValueError(f"{host} is named twice; write controller,broker for both")
        except ValueError as error:
            raise Unusable(f"{path}:{number}: {error}") from None
    for role in ROLES:
        if not any(role in entry.roles for entry in entries.values()):
            raise Unusable(f"{path}: no host is a {role}")
    if len(entries) > HOSTS_MAX:
        raise Unusable(f"{path}: more than {HOSTS_MAX} hosts")
    return list(entries.values())


def read(path: str) -> list[Entry]:
    try:
        with open(path, "rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
        if len(data) > FILE_BYTES_MAX:
            raise Unusable(f"{path}: larger than {FILE_BYTES_MAX} bytes")
        return parse(data.decode("utf-8-sig"), path)
    except OSError as error:
        raise Unusable(f"{path}: {error.strerror}") from None
    except UnicodeDecodeError:
        raise Unusable(f"{path}: not text in UTF-8; if it is UTF-16, save it as UTF-8") from None
