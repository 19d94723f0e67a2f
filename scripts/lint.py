#!/usr/bin/python3
"""Reads the Python, shell and JavaScript of the repository: flake8, shellcheck, eslint, and mypy,
to which every function must tell its types. UNTYPED are the old files that do not yet: take out
what you type.

    scripts/lint.py [FILE...]    all files, or only these
"""
import os
import subprocess
import sys

from passed import CACHE, all_pass
from tree import ROOT, tracked

UNTYPED = """
    scripts/bench/bench.py scripts/bench/fetch.py
    scripts/bench/measure.py scripts/bench/peer.py scripts/golden/golden.py scripts/kafka-names.py
    scripts/layers.py scripts/purity.py scripts/shrink.py scripts/tidy.py tests/clients/ends.py
    tests/clients/java_tools.py tests/clients/python/aiokafka_client.py
    tests/clients/python/confluent.py tests/clients/python/kafka_python.py
    tests/clients/python/steps.py tests/clients/run.py tests/e2e/names/configs.py
    tests/e2e/names/console.py tests/e2e/names/consumer_groups.py tests/e2e/names/dump_log.py
    tests/e2e/names/hooks.py tests/e2e/names/offsets.py tests/e2e/names/quorum.py
    tests/e2e/names/reassign.py tests/e2e/names/segments.py tests/e2e/names/steps.py
    tests/e2e/names/topics.py tests/e2e/quorum_lib.py tests/e2e/raw.py tests/e2e/test_attack.py
    tests/e2e/test_bad_input.py tests/e2e/test_broker_apis.py tests/e2e/test_burn.py
    tests/e2e/test_cli.py tests/e2e/test_cli_admin.py tests/e2e/test_cli_config.py
    tests/e2e/test_cli_doctor.py tests/e2e/test_cli_golden.py tests/e2e/test_cli_groups.py
    tests/e2e/test_cluster_sh.py tests/e2e/test_configs.py tests/e2e/test_confluent.py
    tests/e2e/test_console.py tests/e2e/test_descriptors.py tests/e2e/test_dev.py
    tests/e2e/test_copier.py tests/e2e/test_faults.py tests/e2e/test_health.py
    tests/e2e/test_kafka_python.py tests/e2e/test_kcat.py tests/e2e/test_log_dirs.py
    tests/e2e/test_metadata.py tests/e2e/test_names.py tests/e2e/test_reads.py
    tests/e2e/test_reassign.py tests/e2e/test_restart.py tests/e2e/test_runbook.py
    tests/e2e/test_snapshots.py tests/e2e/test_socket_buffers.py tests/e2e/test_topics.py
    tests/e2e/test_transactions.py tests/e2e/test_upgrade.py tests/e2e/test_versions.py
    tests/e2e/test_voters.py tests/e2e/test_voters_snapshot.py tests/e2e/txn.py tests/e2e/wire.py
    proto/kafka/generate.py
""".split()

# JavaScript that is older than the eslint check. Nothing is added to this list.
UNLINTED = """
    broker/console/page/access.js broker/console/page/api.js broker/console/page/brokers.js
    broker/console/page/charts.js broker/console/page/console.js broker/console/page/dom.js
    broker/console/page/groups.js broker/console/page/history.js
    broker/console/page/messages.js broker/console/page/operations.js
    broker/console/page/overview.js broker/console/page/queues.js broker/console/page/settings.js
    broker/console/page/table.js broker/console/page/topics.js tests/clients/kafkajs/main.js
    tests/clients/kafkajs/secured.js
""".split()

# Where the scripts look for each other.
PATHS = ["scripts", "tests", "tests/e2e", "tests/clients", "proto/kafka",
         "scripts/bench", "jepsen"]
FLAKE8 = ["flake8", "--max-line-length=100", "--extend-ignore=E203,E402,W503,W504"]
# Only Debian's own Node.js finds Debian's modules by itself.
ESLINT = ["env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/eslint", "--format=unix", "--no-ignore"]
MYPY = ["mypy", "--disallow-untyped-defs", "--disallow-incomplete-defs", "--ignore-missing-imports",
        "--follow-imports=silent", "--no-error-summary", f"--cache-dir={CACHE}/craft-mypy"]


def passes(command: list[str]) -> bool:
    return subprocess.run(command, cwd=ROOT,
                          env={**os.environ, "MYPYPATH": ":".join(PATHS)}).returncode == 0


def chosen(paths: list[str]) -> list[str]:
    return [path for path in paths if len(sys.argv) == 1 or path in sys.argv[1:]]


def main() -> None:
    python = chosen(tracked(".py"))
    typed = [path for path in python if path not in UNTYPED]
    linted = [path for path in chosen(tracked(".js", ".mjs", ".cjs")) if path not in UNLINTED]
    shell = chosen([*tracked(".sh"), ".ci/run", "jepsen/run"])
    gone = sorted(set(UNTYPED + UNLINTED) - set(tracked()))
    if gone:
        print(f"scripts/lint.py: take out of its lists what is not there: {' '.join(gone)}")
    good = [not gone, all_pass(FLAKE8, python),
            not linted or passes([*ESLINT, *linted]),
            not shell or passes(["shellcheck", "--severity=warning", *shell])]
    # A folder at a time: programs of two folders may have the same name.
    for folder in sorted({os.path.dirname(path) for path in typed}):
        paths = [path for path in typed if os.path.dirname(path) == folder]
        good.append(passes([*MYPY, *paths]))
    if not all(good):
        raise SystemExit(1)
    print(f"lint: {len(typed)} of {len(python)} Python files are typed, ok")


if __name__ == "__main__":
    main()
