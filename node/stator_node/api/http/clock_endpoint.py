"""The endpoint of `--test-clock`: GET returns the time, POST moves it forward.

    GET  /_stator/clock
    POST /_stator/clock   {"advance_seconds": 3600}

In: method and body, from `request.py`, where the server was started with the option. Out: the
time, in seconds since the epoch, and how far it is ahead of the machine's. No signature is asked
for: who moves the clock of a test may do everything else there, too.
"""

from __future__ import annotations

import orjson

from stator_core.answers import object_of
from stator_node.api.http.request import ExtraEndpoint
from stator_node.api.http.response import Answer
from stator_node.interfaces import Clock
from stator_node.movable_clock import CannotMove, MovableClock

PATH = b"/_stator/clock"
MEMBER = "advance_seconds"
_TYPE = b"application/json"


def extra_endpoints(clock: Clock) -> dict[bytes, ExtraEndpoint]:
    """Return the endpoint beside the operations, if this clock can be moved."""
    return {PATH: ClockEndpoint(clock).answer} if isinstance(clock, MovableClock) else {}


class ClockEndpoint:
    """Answers requests to `PATH`."""

    def __init__(self, clock: MovableClock) -> None:
        self._clock = clock

    def answer(self, method: bytes, body: bytes | bytearray) -> Answer:
        """Move the clock as asked, and answer with the time.

        A bad request is answered 400 with the reason, and moves nothing.
        """
        if method == b"POST":
            try:
                self._clock.advance(_seconds_of(body))
            except CannotMove as refused:
                return Answer(400, orjson.dumps({"message": str(refused)}), _TYPE)
        elif method not in (b"GET", b"HEAD"):
            return Answer(405, b"", b"", b"Allow: GET, HEAD, POST\r\n")
        shown = {"now": self._clock.now(), "ahead_seconds": self._clock.ahead_seconds}
        return Answer(200, orjson.dumps(shown), _TYPE, send_body=method != b"HEAD")


def _seconds_of(body: bytes | bytearray) -> float:
    """Return the seconds that a POST asks for. Raises CannotMove."""
    asked = object_of(bytes(body)) or {}
    seconds = asked.get(MEMBER) if len(asked) == 1 else None
    if isinstance(seconds, bool) or not isinstance(seconds, int | float):
        raise CannotMove(f'the body must be {{"{MEMBER}": seconds}}')
    return float(seconds)
