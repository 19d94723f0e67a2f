"""A Kerberos KDC for a test, on a free port and with files of its own."""
import os
import shutil
import socket
import subprocess

from lib import DIR, wait_for
from manual.pages import blocks_in
from ports import free_port

HOME = os.path.join(DIR, "kerberos")
REALM = "CRAFT.TEST"
ENV = {**os.environ, "KRB5_CONFIG": f"{HOME}/krb5.conf", "KRB5_KDC_PROFILE": f"{HOME}/kdc.conf",
       "KRB5CCNAME": f"{HOME}/tickets"}
# Debian's rdns, the lines of the manual, and no search for other servers in the machine's DNS.
[LIBRARY_SETTINGS] = [block.text for block in blocks_in("security#Kerberos")
                      if block.text.startswith("[libdefaults]")]
CLIENT = LIBRARY_SETTINGS + """default_realm = {realm}
rdns = false
dns_lookup_kdc = false
[realms]
{realm} = {{
  kdc = {host}:{port}
}}
"""
CENTRE = """[kdcdefaults]
kdc_listen = {host}:{port}
kdc_tcp_listen = {host}:{port}
[realms]
{realm} = {{
  database_name = {home}/principal
  key_stash_file = {home}/stash
}}
"""


def command(*words: str) -> None:
    done = subprocess.run(words, env=ENV, capture_output=True, text=True, timeout=30)
    assert done.returncode == 0, done.stdout + done.stderr


def start(keytabs: dict[str, str], host: str = "127.0.0.1") -> subprocess.Popen[bytes]:
    """Each principal gets its keys in HOME/NAME.keytab. The caller ends the process."""
    shutil.rmtree(HOME, ignore_errors=True)
    os.makedirs(HOME)
    port = free_port()
    for name, text in (("krb5.conf", CLIENT), ("kdc.conf", CENTRE)):
        with open(f"{HOME}/{name}", "w") as file:
            file.write(text.format(realm=REALM, host=host, port=port, home=HOME))
    command("/usr/sbin/kdb5_util", "create", "-s", "-r", REALM, "-P", "master")
    for principal, file_name in keytabs.items():
        command("/usr/sbin/kadmin.local", "addprinc", "-randkey", principal)
        command("/usr/sbin/kadmin.local", "ktadd", "-k", f"{HOME}/{file_name}.keytab", principal)
    centre = subprocess.Popen(["/usr/sbin/krb5kdc", "-n"], env=ENV, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: socket.create_connection((host, port), 5), 60, "the KDC").close()
    return centre


KEYS = f'useKeyTab=true storeKey=true keyTab="{HOME}/%s.keytab" principal="%s"'
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
