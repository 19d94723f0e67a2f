"""The members of one group, each on a thread; ../protocol_roll.py has the commands."""
import os
import sys
import threading
import traceback

from confluent_kafka import Consumer

READ: set[bytes] = set()


class Member(threading.Thread):
    def __init__(self, line: str) -> None:
        super().__init__(daemon=True)
        self.settings = dict(pair.split("=") for pair in line.split())
        self.stopping = False
        self.partitions: list[int] = []

    def run(self) -> None:
        consumer = Consumer(self.settings)
        consumer.subscribe([sys.argv[1]])
        while not self.stopping:
            if (message := consumer.poll(0.1)) is not None:
                assert message.error() is None, message.error()
                READ.add(message.value())
            self.partitions = [p.partition for p in consumer.assignment()]
        consumer.close()


def fail(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    threading.excepthook = fail
    members: dict[str, Member] = {}
    for line in sys.stdin:
        if line.strip():
            member = Member(line)
            if old := members.get(member.settings["client.id"]):
                old.stopping = True
                old.join()
            members[member.settings["client.id"]] = member
            member.start()
        print([len(READ), [member.partitions for member in members.values()]], flush=True)


main()
