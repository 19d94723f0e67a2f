"""The commands of containers.md, on Docker and Compose. guest.py runs this."""
import json
import os
from pathlib import Path
from typing import Any

from engine import wait_for
from inside import Numbers, block_with, run_cases, shell, start

PAGE = "docs/operators/containers.md"
IMAGE = block_with(PAGE, "docker run").split()[-1]
ADDRESS = "172.17.0.1"  # of the guest, for containers
COMPOSE = "docker compose -f packaging/compose.yml"
SERVERS = "localhost:19091,localhost:19092,localhost:19093"


def start_docker() -> None:
    shell("mkdir -p ~/.docker/cli-plugins; ln -s /craft/bin/docker-compose ~/.docker/cli-plugins")
    # Under emulation crun starts a process much faster than runc.
    start("dockerd", "--add-runtime=crun=/usr/bin/crun", "--default-runtime=crun",
          f"--bip={ADDRESS}/24", f"--dns={ADDRESS}")
    wait_for(lambda: os.path.exists("/run/docker.sock"), lambda: "see dockerd.log")
    shell(without_make(block_with(PAGE, "docker load")))


def without_make(block: str) -> str:
    first, _, rest = block.partition("\n")
    assert first.startswith("make image"), block
    return rest


def states() -> dict[str, Any]:
    return {each["Name"]: each["State"]
            for each in json.loads(shell("docker inspect $(docker ps -aq)"))}


def load_release() -> str:
    return shell("docker load -qi released/image.tar").split()[-1]


def the_first_message_outlives_its_container() -> None:
    shell(block_with(PAGE, "docker run"))
    assert shell(block_with(PAGE, "docker exec")).endswith("\nhello\n")
    assert shell("docker stop craft; docker wait craft; docker rm -v craft").split()[1] == "0"
    shell(block_with(PAGE, "docker run"))
    shell("docker exec craft craft ready --topic greetings")
    assert shell("kcat -b localhost:9092 -C -eq -t greetings") == "hello\n"
    shell("docker rm -fv craft; docker volume rm craft")


def the_other_volume_keeps_data_too() -> None:
    numbers = Numbers("localhost:9092")
    for _ in range(2):
        shell("docker run -d --name craft -p 9092:9092 -v keep:/var/lib/craft --read-only "
              f"--cap-drop ALL --user 4711:0 {IMAGE}")
        numbers.write()
        shell("docker stop craft; docker rm -v craft")
    shell("docker volume rm keep")


def volumes_of_the_released_image_keep_their_data() -> None:
    """Compose passes an anonymous volume on only if the new image declares it too."""
    layouts: dict[int, tuple[list[str], list[str]]] = {
        9001: (["first:/var/lib/kafka/data"], []),
        9002: (["second:/var/lib/craft"], []),  # 0.4.0 writes to the anonymous volume
        9003: ([], ["KAFKA_LOG_DIRS=/var/lib/craft/data"])}
    Path("compose.yml").write_text(json.dumps({"volumes": {"first": {}, "second": {}}, "services": {
        f"node-{port}": {
            "image": "${IMAGE}", "ports": [f"{port}:{port}"], "volumes": volumes,
            "environment": [f"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:{port}", *variables]}
        for port, (volumes, variables) in layouts.items()}}))
    topics = [Numbers(f"localhost:{port}") for port in layouts]
    for image in load_release(), IMAGE:
        shell(f"IMAGE={image} docker compose up --wait")
        for numbers in topics:
            numbers.write()
    shell(f"IMAGE={IMAGE} docker compose down; docker volume rm $(docker volume ls -q)")


def the_example_survives_a_kill_and_stops_in_order() -> None:
    shell(block_with(PAGE, "docker compose"))
    craft = "docker exec -e CRAFT_BOOTSTRAP_SERVER=broker-3:9092 packaging-broker-3-1 craft"
    shell(f"{craft} topic create numbers --partitions 3")
    with Numbers(SERVERS).load():
        shell(f"{COMPOSE} kill controller-1 broker-1")
        shell(block_with(PAGE, "docker compose"))
        shell(f"{craft} ready --brokers 3 --in-sync")

    shell(f"{COMPOSE} stop")
    stopped = states()
    assert [state["ExitCode"] for state in stopped.values()] == [0] * 6, stopped
    order = sorted(stopped, key=lambda name: stopped[name]["FinishedAt"])
    assert all("broker" in name for name in order[:3]), order
    shell(f"{COMPOSE} logs > /var/log/compose.log; {COMPOSE} down")
    assert "controlled shutdown timed out" not in Path("/var/log/compose.log").read_text()
    removed = shell("docker volume rm $(docker volume ls -q)").split()
    assert len(removed) == 6, removed


def volumes_of_the_released_example_keep_their_data() -> None:
    load_release()
    numbers = Numbers(SERVERS)
    shell("docker compose -f released/packaging/compose.yml up --wait")
    numbers.write()
    shell(block_with(PAGE, "docker compose"))
    assert shell("docker ps --format '{{.Image}}'").split() == [IMAGE] * 6
    numbers.write()
    shell(f"{COMPOSE} down; docker volume rm $(docker volume ls -q)")


if __name__ == "__main__":
    start_docker()
    try:
        run_cases([the_first_message_outlives_its_container, the_other_volume_keeps_data_too,
                   volumes_of_the_released_example_keep_their_data,
                   volumes_of_the_released_image_keep_their_data,
                   the_example_survives_a_kill_and_stops_in_order])
    finally:
        shell("cp -r /var/lib/docker/containers /var/log")
