"""A test with the fault `blackout`. Only what was written after the last sync may be lost."""
import math
from dataclasses import replace

from combinations import blackout_kinds
from nemesis import FAMILIES, NAMED_ONLY
from nemesis.blackout import BLACKOUT
from nemesis.schedule import Nemesis
from trial import Options, Trial


class BlackoutTrial(Trial):
    def __init__(self, options: Options) -> None:
        kinds = options.kinds or blackout_kinds([options.load.workload], options.brokers)
        self.possible = FAMILIES | NAMED_ONLY | {"blackout": replace(
            BLACKOUT, draws={kind: BLACKOUT.draws[kind] for kind in kinds})}
        super().__init__(options)
        self.workload = self.workload.with_removals()

    def removal_flags(self, nemesis: Nemesis, stopped_s: float) -> list[str]:
        """A transaction is durable only when its coordinator's log is, too. Brokers that
        shut down have synced everything, and one lost disk excuses nothing."""
        synced = "synced_s" if self.workload.client == "txn" else "topics_synced_s"
        return [f"--blackout={math.floor(fault.value[synced] * 1000)},"
                f"{math.ceil(fault.value['cut_s'] * 1000)}" for fault in nemesis.past
                if synced in fault.value]
