"""Keeps periodic work going after an error that it does not expect.

asyncio ends a task at its first uncaught error, and logs nothing while anything refers to the task.
A timer that raises never sets its successor. The process would go on answering without its
elections, sweeps or renewals. So every endless coroutine runs in `restarting`, and every callback
that sets its own next timer is a `timer`. Both log the error and try again.

The process is not ended instead, because an error that depends on replicated data would then end
all three zones, again after every restart.

A sweep that always fails at one partition may never reach the later ones. Waking an idle process
costs more than most checks do, so `tick` aligns all timers. Timeouts do not grow at rest, because
the first request after a failure would pay for that.
"""

from __future__ import annotations

import asyncio
import functools
import logging
from collections.abc import Awaitable, Callable
from types import MethodType
from typing import Final
from weakref import WeakKeyDictionary

logger = logging.getLogger(__name__)


RETRY_SECONDS_MIN: Final = 0.1
RETRY_SECONDS_MAX: Final = 5.0
LOG_SECONDS: Final = 30.0  # between two log records for the same failure

_logged_at: WeakKeyDictionary[asyncio.AbstractEventLoop, dict[tuple[str, type], float]]
_logged_at = WeakKeyDictionary()


def report(name: str, error: BaseException) -> None:
    """Log that the work `name` has failed and will be retried, unless that was just logged."""
    loop = asyncio.get_running_loop()
    now, recent = loop.time(), _logged_at.get(loop, {})
    if now - recent.get(key := (name, type(error)), -2 * LOG_SECONDS) >= LOG_SECONDS:
        kept = {each: at for each, at in recent.items() if now - at < LOG_SECONDS}
        _logged_at[loop] = kept | {key: now}
        logger.error("%s failed unexpectedly and will be retried", name, exc_info=error)


async def restarting[*Arguments](
    work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
) -> None:
    """Run `work` until it returns or this task is cancelled. After an error, call it again.

    Clean-up that is meant for the final stop therefore belongs outside of `work`.
    """
    loop, task, pause = asyncio.get_running_loop(), asyncio.current_task(), RETRY_SECONDS_MIN
    assert task is not None
    while True:
        began = loop.time()
        try:
            await work(*arguments)
        except asyncio.CancelledError as error:
            if task.cancelling():
                raise
            report(_name_of(work), error)  # Something that it awaited was cancelled.
        except Exception as error:
            if task.cancelling() and isinstance(error.__context__, asyncio.CancelledError):
                logger.exception("%s failed while it was stopped", _name_of(work))
                raise error.__context__ from None
            report(_name_of(work), error)
        else:
            return
        if loop.time() - began > RETRY_SECONDS_MAX:
            pause = RETRY_SECONDS_MIN
        await asyncio.sleep(pause)
        pause = min(2 * pause, RETRY_SECONDS_MAX)


def start[*Arguments](
    work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
) -> asyncio.Task[None]:
    """Return a task that runs `restarting`. The caller keeps it, and cancels it to stop."""
    return asyncio.get_running_loop().create_task(restarting(work, *arguments))


def timer[**Parameters](callback: Callable[Parameters, None]) -> Callable[Parameters, None]:
    """Decorate a callback whose last step sets its next timer. If it raises, it is called again.

    A callback that sets its next timer first needs no decorator: asyncio logs its error.
    """

    @functools.wraps(callback)
    def guarded(*arguments: Parameters.args, **named: Parameters.kwargs) -> None:
        try:
            callback(*arguments, **named)
        except Exception as error:  # noqa: BLE001  # `report` logs it.
            report(_name_of(callback), error)
            again = functools.partial(guarded, *arguments, **named)
            asyncio.get_running_loop().call_later(RETRY_SECONDS_MIN, again)

    return guarded


def seconds_to_tick(period: float) -> float:
    """Return the time until the loop's clock next shows a multiple of `period`.

    Waking an idle process costs more than most periodic checks. Timers that are aligned in this way
    share one wake-up, and their messages share one packet.
    """
    return _seconds_from(asyncio.get_running_loop().time(), period)


def _seconds_from(now: float, period: float) -> float:
    left = period - now % period
    return left if left > period / 10 else left + period  # A timer may fire a little early.


def tick(period: float) -> Awaitable[None]:
    """Sleep for `seconds_to_tick`."""
    return every(period, None)


def every(period: float, check: Callable[[], object] | None) -> Awaitable[None]:
    """Call `check` at every tick, until it returns something true or raises an error.

    This is cheaper than a loop around `tick`, because the waiting task is not resumed meanwhile.
    """
    loop = asyncio.get_running_loop()
    kept = vars(loop)  # In the loop, so that the two are freed together.
    ticks: _Ticks = kept.get("stator_ticks") or kept.setdefault("stator_ticks", _Ticks(loop))
    ended: asyncio.Future[None] = loop.create_future()
    ticks.next_of(period).append((ended, check))
    return ended


_Waiter = tuple[asyncio.Future[None], Callable[[], object] | None]


class _Ticks:
    """The waiters of one event loop. All that wait for the same moment share one timer."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._waiters: dict[int, dict[float, list[_Waiter]]] = {}  # by millisecond, and period

    def next_of(self, period: float) -> list[_Waiter]:
        """Return the waiters for the next tick of this period, whose timer is then set."""
        now = self._loop.time()
        seconds = _seconds_from(now, period)
        if (millisecond := round((now + seconds) * 1000)) not in self._waiters:
            self._waiters[millisecond] = {}
            self._loop.call_later(seconds, self._wake, millisecond)
        return self._waiters[millisecond].setdefault(period, [])

    def _wake(self, millisecond: int) -> None:
        for period, waiters in self._waiters.pop(millisecond).items():
            staying = []
            for ended, check in waiters:
                if ended.cancelled():
                    continue
                try:
                    if check is not None and not check():
                        staying.append((ended, check))
                    elif not ended.cancelled():  # The check may have cancelled its own task.
                        ended.set_result(None)
                except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001
                    if not ended.cancelled():
                        ended.set_exception(error)
            if staying:
                self.next_of(period).extend(staying)


def _name_of(work: object) -> str:
    function = work.func if isinstance(work, functools.partial) else work
    if isinstance(function, MethodType):  # A compiled coroutine does not know its module or class.
        owner = type(function.__self__)
        return f"{owner.__module__}.{owner.__name__}.{function.__name__}"
    return f"{function.__module__}.{getattr(function, '__qualname__', type(function).__name__)}"
