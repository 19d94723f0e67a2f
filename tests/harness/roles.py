"""Which role reads a setting, by the table that the servers use for their warning."""
import re
from functools import cache
from typing import Any

from harness.base import ROOT


@cache
def prefixes() -> list[tuple[str, str]]:
    with open(f"{ROOT}/metadata/settings/roles.c", encoding="utf-8") as source:
        return [("", "BOTH_ROLES"), *re.findall(r'\{"(\S+)", SETTINGS_(\w+)\}', source.read())]


def reads(roles: str, name: str) -> bool:
    """`roles` is a value of process.roles. The longest prefix decides."""
    name = re.sub(r"^listener\.name\.\w+\.", "", name)
    _, role = max(row for row in prefixes() if name.startswith(row[0]))
    return role == "BOTH_ROLES" or role.lower() in roles


def settings_of(roles: str, settings: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in settings.items() if reads(roles, name)}
