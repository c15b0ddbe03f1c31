"""Keeps periodic work going after an error that it does not expect.

asyncio ends a task at its first uncaught error, and logs nothing while anything refers to the task.
A timer that raises never sets its successor. The process would go on answering without its
elections, sweeps or renewals. So every endless coroutine runs in `restarting`, and every callback
that sets its own next timer is a `timer`. Both log the error and try again.

The process is not ended instead, because an error that depends on replicated data would then end
all three zones, again after every restart.
"""

from __future__ import annotations

import asyncio
import functools
import logging
from collections.abc import Awaitable, Callable
from typing import Final, ParamSpec, TypeVarTuple
from weakref import WeakKeyDictionary

logger = logging.getLogger(__name__)

Arguments = TypeVarTuple("Arguments")
Parameters = ParamSpec("Parameters")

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


async def restarting(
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


def start(
    work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
) -> asyncio.Task[None]:
    """Return a task that runs `restarting`. The caller keeps it, and cancels it to stop."""
    return asyncio.get_running_loop().create_task(restarting(work, *arguments))


def timer(callback: Callable[Parameters, None]) -> Callable[Parameters, None]:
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
    left = period - asyncio.get_running_loop().time() % period
    return left if left > period / 10 else left + period  # A timer may fire a little early.


def tick(period: float) -> Awaitable[None]:
    """Sleep for `seconds_to_tick`."""
    return asyncio.sleep(seconds_to_tick(period))


def _name_of(work: object) -> str:
    function = work.func if isinstance(work, functools.partial) else work
    return f"{function.__module__}.{getattr(function, '__qualname__', type(function).__name__)}"
