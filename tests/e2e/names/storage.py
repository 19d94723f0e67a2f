"""kafka-storage."""
from typing import Any

from names.steps import Step

ID = "4L6g3nShT-eMCtK--X86sw"
COMMON = """node.id=1
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
"""
DYNAMIC = "controller.quorum.bootstrap.servers=localhost:9093\n"
COMBINED = """process.roles=broker,controller
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
"""
FILES = {
    "one": COMMON + COMBINED + DYNAMIC + "log.dirs={dir}/a\n",
    "three": COMMON + COMBINED + DYNAMIC + "log.dirs={dir}/a,{dir}/b,{dir}/one\n",
    "two": COMMON + COMBINED + DYNAMIC + "log.dirs={dir}/a,{dir}/b\n",
    "static": COMMON + COMBINED + "controller.quorum.voters=1@localhost:9093\nlog.dirs={dir}/s\n",
    "broker": COMMON + DYNAMIC + "process.roles=broker\nlog.dirs={dir}/k\n"
                                 "listeners=PLAINTEXT://localhost:9092\n",
}
MASK = [(r"(?<=directory\.id=)[\w-]{22}|^\w[\w-]{21}$", "ID")]


def storage(args: str, **options: Any) -> Step:
    return Step("kafka-storage", args, files=FILES, mask=MASK, **options)


STEPS = [
    storage("nonsense", error=True),
    storage("format -c {one}", error=True),
    storage("format -t -c {one}", error=True),
    storage(f"format -t {ID} -c {{one}} --standalone -N", error=True),
    storage("random-uuid"),
    storage("info -c {one}"),
    storage(f"format -t {ID} -c {{one}}", says=True),
    storage(f"format -t {ID} -c {{static}} --standalone", says=True),
    storage(f"format -t {ID} -c {{broker}} --standalone", says=True),
    storage(f"format -t {ID} -c {{one}} -s -r 9.9", says=True),
    storage(f"format --standalone -t {ID} -c {{one}}"),
    storage(f"format --standalone -t {ID} -c {{one}}", says=True),
    storage(f"format --standalone -t {ID} -c {{one}} --ignore-formatted"),
    storage("format --standalone -t another -c {one} -g"),
    storage("info --config {three}"),
    storage(f"format -s --cluster-id={ID} -c {{two}} -g"),
    storage("info --config {two}"),
    storage(f"format -t {ID} -c {{static}} --release-version 4.0 --feature group.version=0"),
    storage(f"format -t {ID} -c {{broker}} -I 3@localhost:9093:pMyjhhPRSNaOYp0PMSGYFw"),
    storage("version-mapping", sort=True),
    storage("version-mapping -r 4.1", sort=True),
    storage("feature-dependencies -f kraft.version=1 -f metadata.version=21 -f group.version=1 "
            "-f eligible.leader.replicas.version=1 -f transaction.version=2 -f share.version=2 "
            "-f streams.version=1 -f group.version=9", says=True),
]
