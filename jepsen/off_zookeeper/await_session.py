"""Runs a command when ZooKeeper responds and has no session of that broker. Apache Kafka exits if
it is started earlier.

    await_session.py ZOOKEEPER BROKER_ID COMMAND…
"""
import contextlib
import logging
import os
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

POLL_S = 0.2


def is_gone(client: KazooClient, path: str) -> bool:
    with contextlib.suppress(KazooException):
        client.sync("/")
        return not client.exists(path)
    return False


def main(servers: str, broker_id: str, *command: str) -> None:
    logging.disable()
    client = KazooClient(servers, connection_retry={"max_tries": -1, "max_delay": POLL_S})
    client.start(timeout=None)
    while not is_gone(client, f"/brokers/ids/{broker_id}"):
        time.sleep(POLL_S)
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
