#!/usr/bin/python3
"""Kerberos and LDAP from the container image, whose root is read-only. It needs what run.py needs.

    tests/image/secured.py
"""
import sys
from pathlib import Path

from run import ROOT, SECRETS, Service, World, folder_of, main

sys.path.append(f"{ROOT}/tests/e2e")
import kdc
from kdc_and_ldap import ALIAS, listing_as, servers, variables_of


def kerberos_and_ldap_with_a_read_only_root(world: World) -> None:
    folder = folder_of({})
    with servers(folder, SECRETS) as settings:
        service = Service(["ip-1.internal", ALIAS], mounts={SECRETS: folder}, is_read_only=True,
                          env={**variables_of(settings), "KRB5_CONFIG": f"{SECRETS}/krb5.conf"})
        with world.running([service]) as (container,):
            assert container.execute("touch", "/tmp/file").returncode != 0
            for name in "kerberos", "ldap":
                container.must(*listing_as(SECRETS, name).split())
            assert container.execute(*listing_as(SECRETS, "wrong").split()).returncode == 1
            assert "Invalid credentials" in container.logged()

            config = Path(folder, "krb5.conf")
            config.write_text(config.read_text().replace(kdc.LIBRARY_SETTINGS, "[libdefaults]\n"))
            said = container.execute(*listing_as(SECRETS, "kerberos").split(), "--timeout", "3")
            assert "a DNS alias needs" in said.stderr, said.stderr
            assert "not found in Kerberos database" in said.stderr, said.stderr


main([kerberos_and_ldap_with_a_read_only_root])
