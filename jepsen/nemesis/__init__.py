"""The faults: a file for each family, and schedule.py, which says when they come.

  partition          majority and minority; a leader or the active controller isolated, or cut
                     off one way; a ring; a bridge; brokers from controllers; clients from
                     brokers
  partial            for at least 20 s: a leader is cut from the active controller only, or
                     from its followers; it restarts with a wrong advertised port; its syncs
                     hang; the active controller is cut from all brokers; one link between two
                     brokers is cut one way
  loss, delay        30% of frames are lost; frames are delayed and reordered (needs
                     /dev/net/tun)
  kill, term, pause  SIGKILL, SIGTERM, SIGSTOP: of a leader, a coordinator, the active
                     controller, any node, or several
  away, freeze       a node is down for at least 20 s; a client is paused beyond its session
                     and transaction timeouts
  restart            a crash loop; a rolling restart
  starve             no file descriptors; 10% of a CPU
  power              network, process and disk stop at once, and unsynced data is lost: the
                     image's file system is shut down without a flush, and mounted again
  power-roll         the same just after a roll: the new segment's name is durable, and the
                     sync of the closed one is pending
  clock              a node's wall clock jumps or flickers, by 4 ms to 4 minutes
  disk               full, slow to sync, one failed sync, a torn write, dead
  damage             while a broker is down, a bit flips in an active segment, or an old copy
                     of its disk is restored
  rot                a bit flips in a closed segment or in a voter's log, and the node runs
                     with it; then the replica is removed or the disk replaced
  log-dirs           a broker's replicas move to its other log directory
  store              the object store is missing or returns errors, for some nodes or for all
  unclean            a broker falls behind; when the store has every record, the others are
                     killed and it is elected; nothing may be lost
  membership         nodes join, leave and are replaced; a controller gets an empty disk;
                     partitions are reassigned; features are upgraded from an older release

Naming `store` or `unclean` adds the feature `tiered`; `--nemesis all` includes them only in a
test that has it. They and `power-roll` need a workload with records, and `unclean` needs
separate controllers.
"""
from nemesis.clock import CLOCK
from nemesis.damage import DAMAGE
from nemesis.disk import DISK
from nemesis.fault import Family
from nemesis.link import DELAYS, LOSS
from nemesis.log_dirs import LOG_DIRS
from nemesis.membership import MEMBERSHIP
from nemesis.partial import PARTIAL
from nemesis.partition import PARTITION
from nemesis.power import POWER
from nemesis.power_roll import POWER_ROLL
from nemesis.process import AWAY, FREEZE, KILL, PAUSE, TERM
from nemesis.restart import RESTART
from nemesis.rot import ROT
from nemesis.starve import STARVE
from nemesis.store import STORE, UNCLEAN

FAMILIES: dict[str, Family] = {family.name: family for family in (
    PARTITION, LOSS, DELAYS, KILL, TERM, PAUSE, RESTART, STARVE, POWER, CLOCK, DISK,
    DAMAGE, MEMBERSHIP, AWAY, FREEZE, LOG_DIRS, ROT, STORE, UNCLEAN, POWER_ROLL, PARTIAL)}
# During these the leaders may stay.
MILD = {"loss", "delay", "starve", "clock", "disk", "membership", "freeze", "log-dirs", "rot",
        "store", "partial"}
OF_TIERS = {"store", "unclean"}  # they need the feature `tiered`
OF_RECORDS = {*OF_TIERS, "power-roll"}  # they need a workload that writes records
