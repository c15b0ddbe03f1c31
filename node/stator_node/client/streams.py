"""Decides which call travels on which stream, and when a stream is opened, ended or given up.

There is no input, output or clock here: `connection.py` reports events, and does as it is told.

A stream is opening until its gateway greets it, then open, then draining. Calls go only to the one
open stream, so a call that still waits has reached nobody. Time is counted in ticks, which stand
still with the process: so the application's own stall is not taken for a gateway's.

The silence that a call allows doubles once it has met one, so a large answer gets through a slow
link.
"""

from __future__ import annotations

import enum
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, Protocol

from stator_core.errors import ServiceUnavailable
from stator_node.client.calls import Call, Failure

TICK_SECONDS: Final = 0.1
GREETING_TICKS: Final = 20  # Then another connection is tried too, and the first to greet wins.
OPENING_TICKS_MAX: Final = 200
SILENCE_TICKS: Final = 30  # A gateway sends something every second.
IDLE_TICKS: Final = 100  # A client without calls keeps its connection, but no stream and no thread.

# Of calls that are sent and not answered.
WINDOW_CALLS: Final = 512
WINDOW_BYTES: Final = 8 * 1_048_576
# nginx takes a whole stream for one request, which may have 1 MiB by default.
STREAM_BYTES_MAX: Final = 1_000_000
CALL_OVERHEAD_BYTES: Final = 256  # for its other fields, and its message's signature

OVERSIZE_ADVICE: Final = (
    " It carried a request of over 1 MB. If a proxy is in the way, raise its limit for a request's"
    " body, which is client_max_body_size in nginx."
)


class Phase(enum.Enum):
    OPENING = enum.auto()
    OPEN = enum.auto()
    DRAINING = enum.auto()
    ENDED = enum.auto()


@dataclass(slots=True, eq=False)
class Stream:
    connection: int
    is_connecting: bool  # It is the first of its connection.
    phase: Phase = Phase.OPENING
    unanswered: dict[int, Call] = field(default_factory=dict)
    sent_bytes: int = 0
    silent_ticks: int = 0
    idle_ticks: int = 0

    @property
    def has_ended(self) -> bool:
        return self.phase is Phase.ENDED


class Shell(Protocol):
    def open(self, stream: Stream) -> None:
        """Begin the stream. Report its messages to `receive`, and its end to `end`."""

    def wake(self, stream: Stream) -> None:
        """Have the stream's writer call `take` soon."""

    def cancel(self, stream: Stream) -> None:
        """Break the stream off."""

    def deliver(self, calls: list[Call]) -> None:
        """Wake the callers. Each call has its `outcome`."""


class Streams:
    """The streams of one client, and the calls that wait for them."""

    def __init__(self, shell: Shell, target: str) -> None:
        self._shell = shell
        self._target = target
        self._waiting: OrderedDict[Call, None] = OrderedDict()
        self._streams: list[Stream] = []
        self._open: Stream | None = None
        self._connection: int | None = None  # that was greeted last, until it fails
        self._connections_made = 0
        self._may_connect = True  # once in a tick
        self._was_greeted = False
        self._is_suspended = False
        self._last_id = 0
        self._window_calls = 0
        self._window_bytes = 0

    @property
    def needs_ticks(self) -> bool:
        return bool(self._streams or self._waiting)

    def uses(self, connection: int) -> bool:
        return connection == self._connection or any(
            stream.connection == connection for stream in self._streams
        )

    # -------------------------------------------------------------------------------------- calls

    def submit(self, call: Call) -> None:
        """Queue an attempt. A retry goes first, since it has the least time left."""
        call.outcome = None
        self._waiting[call] = None
        if call.failures:
            self._waiting.move_to_end(call, last=False)
        self._advance()

    def withdraw(self, call: Call) -> None:
        """End an attempt that nobody waits for. A sent one stays in the window until answered."""
        if call.outcome is None:
            call.outcome = call.timeout(is_sent=call not in self._waiting)
            self._waiting.pop(call, None)

    def take(self, stream: Stream, now: float, wall_now: float) -> list[tuple[int, Call]] | None:
        """Return the calls to send now, with their ids. None says to close this side."""
        if stream is not self._open:
            return [] if stream.phase is Phase.OPENING else None
        batch: list[tuple[int, Call]] = []
        while self._waiting and self._has_room():
            call = next(iter(self._waiting))
            size = len(call.request) + len(call.operation) + CALL_OVERHEAD_BYTES
            if stream.sent_bytes and stream.sent_bytes + size > STREAM_BYTES_MAX:
                self.retire(stream)
                return batch or None
            del self._waiting[call]
            if failure := call.depart(now, wall_now):
                self._finish([(call, failure)])
                continue
            self._last_id += 1
            stream.unanswered[self._last_id] = call
            stream.sent_bytes += size
            stream.idle_ticks = 0
            self._window_calls += 1
            self._window_bytes += len(call.request)
            batch.append((self._last_id, call))
        return batch

    def _has_room(self) -> bool:
        return self._window_calls < WINDOW_CALLS and self._window_bytes < WINDOW_BYTES

    def _finish(self, outcomes: list[tuple[Call, bytes | Failure]]) -> None:
        calls = []
        for call, outcome in outcomes:
            if call.outcome is None:  # Otherwise it was withdrawn.
                call.outcome = outcome
                calls.append(call)
        if calls:
            self._shell.deliver(calls)

    def _fail_waiting(self, failure: Callable[[], Failure]) -> None:
        waiting, self._waiting = self._waiting, OrderedDict()
        self._finish([(call, failure()) for call in waiting])

    # ------------------------------------------------------------------------------------ streams

    def receive(
        self, stream: Stream, answers: list[tuple[int, bytes | Failure]], *, is_ending: bool
    ) -> None:
        stream.silent_ticks = 0
        if stream.phase is Phase.OPENING:
            if is_ending:
                self._give_up(stream, f"The gateway at {self._target} is stopping.")
                return
            self._greet(stream)
        outcomes = []
        for call_id, outcome in answers:
            if call := stream.unanswered.pop(call_id, None):
                self._window_calls -= 1
                self._window_bytes -= len(call.request)
                outcomes.append((call, outcome))
        self._finish(outcomes)
        if is_ending:
            self.retire(stream)
        self._advance()

    def _greet(self, stream: Stream) -> None:
        stream.phase = Phase.OPEN
        self._open = stream
        self._connection = stream.connection
        self._was_greeted = True
        self._cancel_opening()

    def retire(self, stream: Stream) -> None:
        """Let the stream drain. Further calls get another on the same connection."""
        if stream is self._open:
            stream.phase = Phase.DRAINING
            self._open = None
            self._shell.wake(stream)
            self._advance()

    def end(self, stream: Stream, reason: str, *, is_silence: bool = False) -> None:
        """Note that nothing more will come. `reason` is for the calls that this fails."""
        phase = stream.phase
        if phase is Phase.ENDED:
            return
        is_drained = phase is Phase.DRAINING and not stream.unanswered and not is_silence
        if not is_drained and stream.connection == self._connection:
            self._connection = None
        if stream.sent_bytes > STREAM_BYTES_MAX:
            reason += OVERSIZE_ADVICE
        self._remove(stream)
        self._fail_sent(
            stream,
            lambda: Failure(ServiceUnavailable(reason), may_have_run=True, is_silence=is_silence),
        )
        # An old connection may just have ended. Only a new one's failure counts as an attempt.
        if phase is Phase.OPENING and stream.is_connecting:
            is_first = not self._was_greeted
            self._fail_waiting(
                lambda: Failure(ServiceUnavailable(reason), is_first_connection=is_first)
            )
        self._advance()

    def abort(self, stream: Stream, error: Exception) -> None:
        """Fail the calls with an error that another stream would meet too, as of credentials."""
        if stream.has_ended:
            return
        self._shell.cancel(stream)
        self._remove(stream)
        self._fail_sent(stream, lambda: Failure(error, may_have_run=True))
        self._fail_waiting(lambda: Failure(error))

    def tick(self) -> None:
        self._may_connect = True
        for stream in list(self._streams):
            stream.silent_ticks += 1
            stream.idle_ticks = 0 if stream.unanswered else stream.idle_ticks + 1
            if stream.silent_ticks >= SILENCE_TICKS and stream.silent_ticks >= _patience(stream):
                seconds = stream.silent_ticks * TICK_SECONDS
                reason = f"The gateway at {self._target} has said nothing for {seconds:.0f} s."
                self._give_up(stream, reason, is_silence=True)
            elif stream.idle_ticks >= IDLE_TICKS and not self._waiting:
                self.retire(stream)
        self._advance()

    def _give_up(self, stream: Stream, reason: str, *, is_silence: bool = False) -> None:
        self._shell.cancel(stream)
        self.end(stream, reason, is_silence=is_silence)

    def _cancel_opening(self) -> None:
        for stream in self._opening():
            self._shell.cancel(stream)
            self._remove(stream)

    def _opening(self) -> list[Stream]:
        return [stream for stream in self._streams if stream.phase is Phase.OPENING]

    def _remove(self, stream: Stream) -> None:
        stream.phase = Phase.ENDED
        self._streams.remove(stream)
        if stream is self._open:
            self._open = None
        self._shell.wake(stream)

    def _fail_sent(self, stream: Stream, failure: Callable[[], Failure]) -> None:
        calls = list(stream.unanswered.values())
        stream.unanswered.clear()
        self._window_calls -= len(calls)
        self._window_bytes -= sum(len(call.request) for call in calls)
        self._finish([(call, failure()) for call in calls])

    def _advance(self) -> None:
        """Get the waiting calls on their way."""
        if not self._waiting or not self._has_room() or self._is_suspended:
            return
        if self._open is not None:
            self._shell.wake(self._open)
            return
        opening = self._opening()
        if opening and opening[-1].silent_ticks < GREETING_TICKS:
            return
        if self._connection is not None and not opening:
            stream = Stream(self._connection, is_connecting=False)
        elif self._may_connect:
            self._may_connect = False
            self._connections_made += 1
            stream = Stream(self._connections_made, is_connecting=True)
        else:
            return
        self._streams.append(stream)
        self._shell.open(stream)

    # --------------------------------------------------------------------------------- the client

    def suspend(self) -> None:
        """Let all streams drain, and open none until `resume`."""
        self._is_suspended = True
        self._cancel_opening()
        if self._open is not None:
            self.retire(self._open)

    def disconnect(self) -> None:
        """Break off what has not drained since `suspend`, and use no connection again."""
        self._connection = None
        for stream in list(self._streams):
            self._give_up(stream, "The client has left its connection.")

    def resume(self) -> None:
        self._is_suspended = False
        self._advance()

    def close(self, error: Callable[[], Exception]) -> None:
        """Fail all calls with this error."""
        self._fail_waiting(lambda: Failure(error()))
        for stream in self._streams:
            self._fail_sent(stream, lambda: Failure(error(), may_have_run=True))
        self.disconnect()


def _patience(stream: Stream) -> int:
    """Return the ticks of silence after which the stream is given up.

    A large answer on a slow link looks like silence too. So each silence that a call has met
    doubles the patience of the stream that carries it next.
    """
    if stream.phase is Phase.OPENING:
        return OPENING_TICKS_MAX
    return SILENCE_TICKS << max((call.silences for call in stream.unanswered.values()), default=0)
