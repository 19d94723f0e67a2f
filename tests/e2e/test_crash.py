"""Every program reports its crash with a stack that resolves to names."""
import os
import shutil
import signal
import subprocess

from lib import BIN, Cluster, Node, Skip, case, fresh_dir, main, produce_all

from harness.crashes import check_crash_report, functions_in  # isort: skip


@case
def servers_and_commands_report_a_fatal_signal() -> None:
    cluster = Cluster("crash", 1, 1)
    cluster.start()
    produce_all(cluster, "t", [{"value": b"hello"}])
    consumer = Node(f"{cluster.dir}/consumer", command=[
        f"{BIN}/craft", "consume", "t", "--from-beginning", "-b", cluster.bootstrap])
    consumer.start()
    consumer.wait_for_line("hello")
    check_crash_report(consumer, f"{BIN}/craft")
    for role in "broker", "controller":
        check_crash_report(cluster.node(f"{role}-1"), f"{BIN}/craft-{role}")


@case
def the_first_process_of_a_container_reports_and_ends() -> None:
    """Its program is stripped as those of the package and the image are."""
    container = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
    if not shutil.which("unshare") or subprocess.run([*container, "true"]).returncode != 0:
        raise Skip("it needs a PID namespace")
    folder = fresh_dir("container")
    program = f"{folder}/craft-dev"
    subprocess.run(["strip", "--strip-debug", "-o", program, f"{BIN}/craft-dev"], check=True)
    node = Node(f"{folder}/node", command=[*container, program, "--dir", f"{folder}/data"])
    node.start()
    node.wait_for_line('"pid":1}')
    os.kill(int(subprocess.check_output(["pgrep", "-P", str(node.pid)])), signal.SIGABRT)
    assert "net_loop_run" in functions_in(node.exits(128 + signal.SIGABRT), program)


main(own_clusters=True)
