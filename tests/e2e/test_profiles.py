#!/usr/bin/python3
"""Which cluster a command uses when it has no --bootstrap-server."""
import json
import os
import subprocess

from lib import BIN, DIR, Cluster, Skip, case, enter_own_network, main, new_topic

CONFIG = os.path.join(DIR, "config")
FILE = os.path.join(CONFIG, "craft/profiles.json")
NOWHERE = "nowhere"  # is no address, so nothing is contacted


def craft(*words: str, status: int = 0, server: str = "") -> subprocess.CompletedProcess[str]:
    run = subprocess.run([f"{BIN}/craft", *words], capture_output=True, text=True, timeout=60,
                         env={**os.environ, "XDG_CONFIG_HOME": CONFIG,
                              "CRAFT_BOOTSTRAP_SERVER": server})
    assert run.returncode == status, (words, run.stdout, run.stderr)
    return run


@case
def a_profile_has_the_address_and_the_credentials(cluster: Cluster) -> None:
    topic = new_topic(cluster, "named", replicas=1)
    craft("profile", "add", "prod", "-b", cluster.bootstrap, "--command-config",
          os.path.relpath(cluster.command_config()))
    assert topic in craft("topic", "list", "--profile", "prod", server=NOWHERE).stdout
    craft("profile", "use", "prod")
    assert json.loads(craft("profile", "list", "--format", "json").stdout) == [
        {"name": "prod", "current": True, "bootstrapServer": cluster.bootstrap,
         "commandConfig": os.path.realpath(cluster.command_config())}]
    assert not craft("doctor", "--format", "json").stderr
    assert "CRAFT_BOOTSTRAP_SERVER" in craft("topic", "list", server=NOWHERE, status=2).stderr
    # The profile's credentials are not sent to an address from elsewhere.
    craft("topic", "list", "--timeout", "1", server=cluster.bootstrap, status=1)
    craft("topic", "list", "--timeout", "1", "-b", cluster.bootstrap, status=1)
    assert f"{cluster.bootstrap} (profile prod)" in craft("topic", "delete", topic).stderr
    craft("profile", "remove", "prod")
    assert json.loads(craft("profile", "list", "--format", "json").stdout) == []


@case
def mistakes_are_named(_cluster: Cluster) -> None:
    for words, said in [(["profile", "add", "a b", "-b", "h:1"], "name"),
                        (["profile", "add", "a", "-b", NOWHERE], "HOST:PORT"),
                        (["profile", "use", "other"], "no profile"),
                        (["topic", "list", "--profile", "other"], "no profile"),
                        (["migrate", "status", "--profile", "other"], "no profile"),
                        (["migrate", "finalize", "--profile", "other"], "no profile"),
                        (["topic", "list", "--profile", "a", "-b", "h:1"], "--profile")]:
        assert said in craft(*words, status=2).stderr, words
    assert "/no" in craft("profile", "add", "a", "-b", "h:1", "--command-config", "/no",
                          status=1).stderr
    os.makedirs(os.path.dirname(FILE), exist_ok=True)
    with open(FILE, "w", encoding="utf-8-sig") as file:
        file.write('{"profiles": {"saved-by-an-editor": {"bootstrapServer": "h:1"}}}\r\n')
    assert "saved-by-an-editor" in craft("profile", "list").stdout
    with open(FILE, "w", encoding="utf-8") as file:
        file.write("{")
    assert "profiles.json:1" in craft("topic", "list", status=1).stderr
    os.remove(FILE)


@case
def the_default_is_the_local_cluster(_cluster: Cluster) -> None:
    if "CRAFT_OWN_NETWORK" not in os.environ:
        raise Skip("port 9092 is used only in a network namespace of the test's own")
    where = ["--dir", os.path.join(DIR, "default")]
    try:
        said = craft("cluster", "start", "--controllers", "1", "--brokers", "1", *where).stdout
        assert "topic create greetings" in said and " -b " not in said, said
        craft("topic", "create", "greetings")
        assert "CreateTopics" in craft("metadata", "why", "greetings-0").stdout
        assert "greetings" in craft("metadata", "show", "-b", "127.0.0.1:9092").stdout
        assert not craft("topic", "delete", "greetings", "-b", "127.0.0.1:9092").stderr
    finally:
        craft("cluster", "stop", *where)


enter_own_network()
main(controllers=1, brokers=1, secure=True)
