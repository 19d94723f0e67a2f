#!/usr/bin/python3
"""A controller that starts without its metadata log votes only once it has recovered it."""
import json
import shutil
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from lib import BIN, Node, case, main, wait_for
from own_nodes import listeners, must, tool
from ports import free_port
from released.builds import bin_of
from released.cases import case_with_last_release
from voters_lib import (METADATA, add_voters, await_fetch, await_votes, commit, controllers, found,
                        is_kept, is_recovering, via)


def check_waits(node: Node, awaited: str) -> None:
    """It warns after three election timeouts, in which the others have campaigned."""
    reason = f"controller {node.id} has started without a metadata log, and waits for {awaited} "
    node.wait_for_line(reason)
    status = tool("craft", "quorum", "status", *via(node)[:2], "--timeout", "1")
    assert status.returncode == 1 and reason in status.stderr, status
    assert "role=leader" not in node.log() and "may vote" not in node.log()


def survives(is_static: bool, accident: Callable[[Node, list[str]], None]) -> None:
    """Only the first two have a record, all lose power, and the second has the accident."""
    with controllers("accident") as at:
        options = found(at, is_static)
        first, second, third = at.nodes
        third.kill()
        commit(first, second)
        first.kill()
        second.kill()
        accident(second, options)
        third.start()
        third.wait_for_line("controller: listening")
        second.start()
        check_waits(second, "controller 1")
        second.kill()  # now it has a quorum-state
        second.start()
        check_waits(second, "controller 1")
        assert "role=leader" not in third.log()
        first.start()
        await_votes(second)
        first.kill()
        assert is_kept(second, third)


def format_again(node: Node, options: list[str]) -> None:
    node.wipe()
    must("kafka-storage", "format", "-c", node.properties, "-t", node.cluster_id, *options)


@case
def a_static_voter_on_a_new_disk_elects_no_old_log() -> None:
    survives(True, format_again)


@case
def a_first_voter_that_is_formatted_again_elects_no_old_log() -> None:
    survives(False, format_again)


@case
def the_advice_for_a_damaged_directory_loses_nothing() -> None:
    def damage(node: Node, _: list[str]) -> None:
        Path(node.path, METADATA, "quorum-state").write_text("{")
        assert f"move the whole directory {METADATA} away and start again" in node.refuses()
        shutil.move(f"{node.path}/{METADATA}", f"{node.path}.damaged")

    survives(True, damage)
    with controllers("dynamic") as at:  # its first voters were in that directory too
        found(at, False)
        first, second, third = at.nodes
        commit(*at.nodes)
        second.kill()
        damage(second, [])
        second.start()
        await_votes(second)
        first.kill()
        assert is_kept(second, third)


@case
def a_new_quorum_names_the_voter_that_it_waits_for() -> None:
    for is_static in True, False:
        with controllers("new") as at:
            options = add_voters(at, is_static)
            first, second, late = at.nodes
            for node in first, second:
                node.format(*options)
                node.start()
            for node in first, second:
                check_waits(node, "controller 3")
            assert "waits for controller 3" in tool("craft", "doctor", "-b", first.address).stdout
            late.format(*options)
            late.start()
            commit(*at.nodes)


@case
def a_new_quorum_forms_although_nobody_reached_its_first_voter() -> None:
    """As when its name does not resolve yet. It reaches the others, so it campaigns."""
    with controllers("unreached") as at:
        add_voters(at, True)
        first, *others = at.nodes
        usual = first.settings["listeners"]
        first.settings["listeners"] = listeners(CONTROLLER=free_port())
        for node in at.nodes:
            node.format()
            node.start()
        await_votes(first)
        for node in others:
            check_waits(node, "controller 1")
        first.kill()
        first.settings["listeners"] = usual
        first.start()
        commit(*at.nodes)


@case
def two_empty_voters_wait_beside_the_only_log_until_they_get_a_copy() -> None:
    with controllers("two-lost") as at:
        found(at, True)
        *lost, survivor = at.nodes
        commit(*at.nodes)
        for node in at.nodes:
            node.kill()
        for node in lost:
            format_again(node, [])
            node.start()
        check_waits(lost[0], "controller 3")
        survivor.start()
        for node in lost:
            node.kill()
            node.start()
            check_waits(node, "a leader's log")
        for node in at.nodes:  # the steps of runbook-quorum-lost.md
            node.kill()
        for node in lost:
            shutil.rmtree(f"{node.path}/{METADATA}")
            shutil.copytree(f"{survivor.path}/{METADATA}", f"{node.path}/{METADATA}")
        for node in at.nodes:
            node.start()
        assert is_kept(*at.nodes)


@case
def another_voter_at_its_address_does_not_respond_for_the_missing_one() -> None:
    with controllers("swapped") as at:
        add_voters(at, True)
        missing, second, third = at.nodes
        taken = missing.settings["listeners"].replace("CONTROLLER", "OTHER")
        third.settings |= {"listeners": f"{third.settings['listeners']},{taken}",
                           "controller.listener.names": "CONTROLLER,OTHER",
                           "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,OTHER:PLAINTEXT"}
        for node in third, second:
            node.format()
            node.start()
            node.wait_for_line("controller: listening")
        for node in second, third:
            node.wait_for_line("another node responds at its address")
            check_waits(node, "controller 1")


@case
def beside_a_leader_the_tools_say_what_a_voter_waits_for() -> None:
    with controllers("explained") as at:
        found(at, True, 5)
        for node in at.nodes:
            node.kill()
        *others, lost, _ = at.nodes
        format_again(lost, [])
        http = f"127.0.0.1:{free_port()}"
        lost.settings["craft.http.listener"] = http
        broker = at.add(6, {"process.roles": "broker", "craft.disk.reserve.bytes": "0",
                            "listeners": listeners(PLAINTEXT=free_port()),
                            "controller.listener.names": "CONTROLLER",
                            "controller.quorum.voters": lost.settings["controller.quorum.voters"]})
        broker.format()
        for node in *others, lost, broker:
            node.start()
        broker.wait_for_line("lifecycle: unfenced")
        reason = "controller 4 has started without a metadata log, and waits for controller 5 "
        lost.wait_for_line(reason)
        for way in via(*others), ["-b", broker.address]:
            status = tool("craft", "quorum", "status", *way).stderr
            assert reason in status and "voter 5 is silent" in status, status
        wait_for(lambda: reason in tool("craft", "doctor", "-b", broker.address).stdout, 60,
                 "doctor's explanation")

        def probe(name: str) -> str:
            with closing(HTTPConnection(http, timeout=30)) as connection:
                connection.request("GET", f"/health/{name}")
                return connection.getresponse().read().decode()

        wait_for(lambda: probe("serving").startswith("serving"), 60, "that it hears the leader")
        wait_for(lambda: "does not vote yet" in probe("ready"), 60, "the reason why it is unready")
        at.nodes[4].start()
        wait_for(lambda: probe("ready").startswith("ready"), 60, "the end of its recovery")


@case
def two_of_five_voters_recover_together() -> None:
    with controllers("five") as at:
        found(at, True, 5)
        commit(*at.nodes)
        for node in at.nodes[3:]:
            node.kill()
            format_again(node, [])
        at.nodes[3].start()
        at.nodes[3].wait_for_line("waits for controller 5 before")
        at.nodes[4].start()
        await_votes(*at.nodes)
        for node in at.nodes[:2]:
            node.kill()
        assert is_kept(*at.nodes[2:])


@case
def one_of_two_static_voters_gets_a_new_disk_without_a_leader() -> None:
    with controllers("two") as at:
        found(at, True, 2)
        commit(*at.nodes)
        for node in at.nodes:
            node.kill()
        format_again(at.nodes[1], [])
        for node in at.nodes:
            node.start()
        assert is_kept(*at.nodes)


def as_container(node: Node, options: list[str], programs: str = BIN) -> None:
    variables = (f"KAFKA_{name.upper().replace('.', '_')}={value}"
                 for name, value in node.settings.items())
    node.command = [f"{programs}/craft", "run", *variables,
                    f"STORAGE_FORMAT_ARGS={' '.join(options)}"]


@case
def containers_without_volumes_are_recreated() -> None:
    with controllers("containers") as at:
        options = add_voters(at, False)
        for node in at.nodes:
            as_container(node, options)
            node.start()
        await_votes(*at.nodes)
        commit(*at.nodes)
        first, second, last = at.nodes

        first.kill()  # one alone is the same voter again
        first.wipe()
        first.start()
        await_votes(first)
        second.kill()
        assert is_kept(first, last)

        for node in first, last:
            node.kill()
        last.start()  # it outlives the start of the new ones, which take its epoch
        for node in first, second:
            node.wipe()
            node.start()
        check_waits(second, "a leader's log")
        last.kill()
        last.wipe()
        last.start()
        assert not is_kept(*at.nodes)


def run_with(node: Node, programs: str) -> None:
    node.kill()
    node.command = [f"{programs}/craft-controller", "--config", node.properties]
    node.start()
    node.wait_for_line("controller: listening")


@case_with_last_release
def a_voter_that_has_never_run_joins_an_upgrade_and_goes_back_to(release: str) -> None:
    old = bin_of(release)
    for is_static in True, False:
        with controllers("upgrade") as at:
            options = add_voters(at, is_static)
            first, second, late = at.nodes
            for node in at.nodes:
                must(f"{old}/craft", "format", "--config", node.write(), "--cluster-id",
                     node.cluster_id, *options)
            for node in first, second:
                run_with(node, old)
            commit(first, second)
            for programs in BIN, old:  # without the third voter
                for node in first, second:
                    run_with(node, programs)
                    assert is_kept(first, second)

            first.kill()
            run_with(second, old)  # so that it does not lead
            run_with(late, BIN)
            check_waits(late, "controller 1")
            run_with(first, old)
            await_votes(late)  # among older voters
            first.kill()
            assert is_kept(second, late)

            late.kill()
            shutil.rmtree(f"{late.path}/{METADATA}")
            run_with(late, BIN)
            wait_for(lambda: is_recovering(late), 60, "the middle of a recovery")
            late.kill()
            run_with(first, old)
            assert is_kept(first, second)
            run_with(late, old)
            await_fetch(late)


@case_with_last_release
def a_volume_keeps_the_new_directory_id_that_it_got_from(release: str) -> None:
    with controllers("marked") as at:
        options = add_voters(at, False)
        for node in at.nodes:
            as_container(node, options)
            node.start()
        await_votes(*at.nodes)
        first, _, lost = at.nodes
        lost.kill()
        lost.wipe()
        Path(lost.path).mkdir()
        Path(lost.path, ".dynamic-voters").touch()  # as 0.11.0 does for a returning voter
        as_container(lost, options, bin_of(release))
        lost.start()
        lost.wait_for_line("controller: listening")
        lost.kill()
        as_container(lost, options)
        lost.start()
        own = Path(lost.path, "meta.properties").read_text().split("directory.id=")[1].split()[0]
        assert own not in options[1]

        def voters() -> set[str]:
            status = tool("craft", "quorum", "status", "--format", "json", *via(first)).stdout
            return {row["directoryId"] for row in json.loads(status or "{}").get("voters", [])}

        wait_for(lambda: own in voters(), 60, "the new voter")

        lost.kill()  # without the mark it has the listed directory id, which is no voter now
        lost.wipe()
        lost.start()
        wait_for(lambda: "3" * 21 + "A" in voters(), 60, "the listed voter")


main(own_clusters=True)
