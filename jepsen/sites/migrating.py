"""A cluster in local namespaces that leaves ZooKeeper during the test (off_zookeeper/)."""
import argparse
import os

import isolate
from drivers.kafka import fetch
from failure import Unusable
from features import Control
from off_zookeeper.faults import POSSIBLE
from off_zookeeper.trial import STEP_S, MigrationTrial
from sites.site import Site
from trial import Options, Trial

WORKLOADS = ("append", "txn", "eos")


class Migrating(Site):
    where = "with --migrate-from"
    families = POSSIBLE
    control = Control.CLIENTS
    refused_options = ("driver", "feature", "disk_mb", "file_system")

    def __init__(self, arguments: argparse.Namespace) -> None:
        least_s = arguments.brokers * STEP_S
        needs = {"a release from 2.1 to 3.9": arguments.migrate_from[:2] in ("2.", "3."),
                 f"a workload of {', '.join(WORKLOADS)}": {*arguments.workload} <= {*WORKLOADS},
                 "at least 3 brokers": arguments.brokers >= 3,
                 f"a --time-limit of at least {least_s}": arguments.time_limit >= least_s}
        for need in (need for need, is_met in needs.items() if not is_met):
            raise Unusable(f"--migrate-from needs {need}")
        if reason := isolate.why_not():
            raise Unusable(f"--migrate-from: {reason}")
        os.environ["KAFKA_RELEASE"] = arguments.migrate_from
        fetch()

    def trial(self, options: Options) -> Trial:
        return MigrationTrial(options)
