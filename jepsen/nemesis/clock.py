"""Wall clocks that are wrong on some nodes, by 4 ms to 4 minutes. The monotonic clock is true."""
import threading
from random import Random

from nemesis.fault import Family, Scene, Value
from nemesis.preload import tell, why_not
from nemesis.process import whom

STROBES: dict[str, tuple[threading.Event, threading.Thread]] = {}  # by the fault


def offset_ms(rng: Random) -> int:
    """Small ones as often as large ones, in both directions."""
    return int(rng.choice((-1, 1)) * 4 * 2 ** rng.uniform(0, 16))


def jump(scene: Scene, rng: Random) -> Value | None:
    """To another time, until the fault is over."""
    value = whom("node")(scene, rng)
    return value and {**value, "offset_ms": offset_ms(rng)}


def strobe(scene: Scene, rng: Random) -> Value | None:
    """Forth and back, again and again."""
    value = whom("node")(scene, rng)
    return value and {**value, "offset_ms": offset_ms(rng), "period_ms": rng.randint(1, 500)}


def begin(scene: Scene, value: Value) -> None:
    nodes = scene.nodes(value)
    offset_ns = value["offset_ms"] * 1000000
    for node in nodes:
        tell(node, clock_offset_ns=offset_ns)
    if "period_ms" not in value:
        return
    over = threading.Event()

    def flicker() -> None:
        wrong = True
        while not over.wait(value["period_ms"] / 1000):
            wrong = not wrong
            for node in nodes:
                tell(node, clock_offset_ns=offset_ns if wrong else 0)
    thread = threading.Thread(target=flicker, daemon=True)
    STROBES[str(value)] = over, thread
    thread.start()


def end(scene: Scene, value: Value) -> None:
    if "period_ms" in value:
        over, thread = STROBES.pop(str(value))
        over.set()
        thread.join()
    for node in scene.nodes(value):
        tell(node, clock_offset_ns=0)


CLOCK = Family("clock", {"jump": jump, "strobe": strobe}, begin, end, why_not)
