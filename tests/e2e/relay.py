"""A way to a broker on which a test holds requests up, or answers them as they once were."""
import contextlib
from collections.abc import Callable, Iterator

from recorded import pass_on, serve

# Gets the key of a request's API, and what asks the broker. Returns the answer behind its
# correlation id.
Meddler = Callable[[int, Callable[[], bytes]], bytes]


@contextlib.contextmanager
def relay(port: int, meddle: Meddler) -> Iterator[str]:
    """Its address."""
    def answer(request: bytes, key: str) -> bytes:
        return meddle(int(key.split("/")[0]), lambda: pass_on(port, request))
    with serve(0, answer) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"
