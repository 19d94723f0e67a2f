"""A test with the fault `blackout`. Only what was written after the last sync may be lost."""
import math
from dataclasses import replace

from combinations import blackout_kinds
from nemesis import FAMILIES, NAMED_ONLY
from nemesis.blackout import BLACKOUT
from nemesis.schedule import Nemesis
from trial import Options, Trial


class BlackoutTrial(Trial):
    obeys_kinds = False

    def __init__(self, options: Options) -> None:
        kinds = options.kinds or blackout_kinds([options.load.workload], options.brokers)
        self.possible = FAMILIES | NAMED_ONLY | {"blackout": replace(
            BLACKOUT, draws={kind: BLACKOUT.draws[kind] for kind in kinds})}
        super().__init__(options)
        self.workload = self.workload.with_removals()

    def inject(self, nemesis: Nemesis) -> None:
        """The floors of operations count only the time in which the clients could run."""
        super().inject(nemesis)
        limit_s, floors = self.options.load.time_limit_s, self.options.floors
        idle_s = sum(min(fault.to_s, limit_s) - min(fault.value["idle_from_s"], limit_s)
                     for fault in nemesis.past if "idle_from_s" in fault.value)
        share = 1 - idle_s / limit_s
        self.options.floors = replace(floors, acks=math.ceil(floors.acks * share),
                                      polls=math.ceil(floors.polls * share))

    def removal_flags(self, nemesis: Nemesis, stopped_s: float) -> list[str]:
        """A transaction is durable only when its coordinator's log is, too. Brokers that
        shut down have synced everything, and one lost disk excuses nothing."""
        synced = "synced_s" if self.workload.client == "txn" else "topics_synced_s"
        return [f"--blackout={math.floor(fault.value[synced] * 1000)},"
                f"{math.ceil(fault.value['cut_s'] * 1000)}" for fault in nemesis.past
                if synced in fault.value]
