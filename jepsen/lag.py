"""Measures how late the harness runs, so that its own slowness does not count against a cluster."""
import threading
import time
from collections.abc import Callable

PERIOD_S = 0.1
# The harness is too slow to judge a deadline once it has lost this much time within one window.
LOST_MAX_S, WINDOW_S = 6, 30


class Lag:
    def __init__(self) -> None:
        self.ticks = [time.monotonic()]

    def start(self, round_trip: Callable[[], None]) -> None:
        """round_trip: returns when the part of the network that the harness runs has responded."""
        def tick() -> None:
            while True:
                time.sleep(PERIOD_S)
                round_trip()
                self.ticks.append(time.monotonic())
        threading.Thread(target=tick, daemon=True).start()

    def excuse(self, from_s: float, to_s: float) -> str | None:
        """Says why a deadline between these times of the monotonic clock proves nothing."""
        ticks = [from_s, *(one for one in self.ticks if from_s < one < to_s), to_s]
        first, lost_s = 0, 0.0
        for last, now_s in enumerate(ticks):
            while first + 1 < last and now_s - ticks[first] > WINDOW_S:
                first += 1
            lost_s = max(lost_s, now_s - ticks[first] - (last - first) * PERIOD_S)
        return f"this machine is too busy: the harness itself was {lost_s:.0f} s late" \
            if lost_s >= LOST_MAX_S else None
