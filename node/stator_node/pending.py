"""A lightweight future for the hot path: one result, and those who listen for it.

An asyncio.Future defers every callback by one turn of the loop and costs microseconds; a write here
is answered straight from the completion of its sync. Made by `item_executor.py` and `router.py`,
listened to by the servers. Invariants: resolved once; listeners are called in the order in which
they came, and one that comes late is called at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Final, Generic, TypeVar

T = TypeVar("T")
U = TypeVar("U")

logger = logging.getLogger(__name__)

# A task that nobody listens to logs these errors. Others, such as refusals, are expected.
BUGS: Final = ArithmeticError, AssertionError, AttributeError, LookupError, RuntimeError, TypeError


class Pending(Generic[T]):
    """Holds the value or the error of work under way, and tells its listeners."""

    __slots__ = ("_listeners", "done", "error", "value")

    def __init__(self) -> None:
        self.done = False
        self.value: T | None = None
        self.error: BaseException | None = None
        self._listeners: tuple[Callable[[Pending[T]], None], ...] = ()

    @property
    def has_listeners(self) -> bool:
        return bool(self._listeners)

    def resolve(self, value: T) -> None:
        """Give the result. Must not have been given before."""
        assert not self.done
        self.done = True
        self.value = value
        for listener in self._listeners:
            listener(self)

    def fail(self, error: BaseException) -> None:
        """Give the error instead of a result."""
        assert not self.done
        self.done = True
        self.error = error
        for listener in self._listeners:
            listener(self)

    def listen(self, listener: Callable[[Pending[T]], None]) -> None:
        """Call `listener(self)` once, when done; at once if it is done already."""
        if self.done:
            listener(self)
        else:
            self._listeners += (listener,)

    def result(self) -> T:
        """The value; raises the error. Only when `done`."""
        assert self.done
        if self.error is not None:
            raise self.error
        return self.value  # type: ignore[return-value]  # resolve() set it; T may itself be None.


def as_pending(answer: T | Pending[T]) -> Pending[T]:
    """An answer as a Pending, also one that is there already."""
    if isinstance(answer, Pending):
        return answer
    done: Pending[T] = Pending()
    done.resolve(answer)
    return done


def failed(error: BaseException) -> Pending[Any]:
    """A Pending that has failed already."""
    done: Pending[Any] = Pending()
    done.fail(error)
    return done


def begun(work: Callable[[], T | Pending[T]]) -> Pending[T]:
    """The answer of `work` as a Pending, also if it raises."""
    try:
        return as_pending(work())
    except Exception as error:  # noqa: BLE001  # Who listens answers it.
        return failed(error)


def pass_on(to: Pending[T], done: Pending[T]) -> None:
    """Have one end as the other has."""
    to.fail(done.error) if done.error else to.resolve(done.result())


def then(pending: Pending[T], make: Callable[[T], U]) -> Pending[U]:
    """What `make` makes of the value. Fails as either of them does."""
    made: Pending[U] = Pending()

    def settle(done: Pending[T]) -> None:
        try:
            value = make(done.result())
        except Exception as error:  # noqa: BLE001  # Who listens answers it.
            made.fail(error)
        else:
            made.resolve(value)

    pending.listen(settle)
    return made


def after(pending: Pending[T], go_on: Callable[[], U | Pending[U]]) -> Pending[U]:
    """The answer of `go_on`, which is called once `pending` is resolved. Fails as either does."""
    made: Pending[U] = Pending()

    end = partial(pass_on, made)

    def begin(done: Pending[U | Pending[U]]) -> None:
        made.fail(done.error) if done.error else as_pending(done.result()).listen(end)

    then(pending, lambda _: go_on()).listen(begin)
    return made


def after_others(work: Callable[..., T | Pending[T]], *arguments: object) -> Pending[T]:
    """Call `work` once the event loop has polled its sockets again, and return its answer."""
    polled: Pending[None] = Pending()
    call_soon = asyncio.get_running_loop().call_soon
    call_soon(call_soon, polled.resolve, None)
    return after(polled, partial(work, *arguments))


def all_ended(several: Sequence[Pending[Any]]) -> Pending[None]:
    """Resolved when each of at least one has its value or its error."""
    ended: Pending[None] = Pending()
    left = len(several)

    def count(_: Pending[Any]) -> None:
        nonlocal left
        left -= 1
        if not left:
            ended.resolve(None)

    for each in several:
        each.listen(count)
    return ended


class Tasks:
    """Runs coroutines, and keeps them alive until they end."""

    def __init__(self) -> None:
        self._running: dict[asyncio.Task[None], None] = {}  # in the order of their starts

    def start(self, work: Coroutine[Any, Any, T]) -> Pending[T]:
        """The result of a coroutine. One that is cancelled has none."""
        result: Pending[T] = Pending()
        task = asyncio.get_running_loop().create_task(_run(work, result))
        self._running[task] = None
        task.add_done_callback(partial(self._ended, work))
        return result

    def _ended(self, work: Coroutine[Any, Any, Any], task: asyncio.Task[None]) -> None:
        del self._running[task]
        work.close()  # It may have been cancelled before it began.

    def cancel(self) -> None:
        for task in self._running:
            task.cancel()


async def _run(work: Coroutine[Any, Any, T], result: Pending[T]) -> None:
    try:
        value = await work
    except Exception as error:  # Who listens answers it.
        if isinstance(error, BUGS) and not result.has_listeners:
            logger.exception("a background task failed unexpectedly")
        result.fail(error)
    else:
        result.resolve(value)


async def _for_ever() -> None:
    await asyncio.Event().wait()


def when_cancelled(stop: Callable[[], object]) -> asyncio.Task[None]:
    """A task that only waits. Cancelling it calls `stop`, also before it has begun."""
    task = asyncio.get_running_loop().create_task(_for_ever())
    task.add_done_callback(lambda _: stop())
    return task


async def wait(pending: Pending[T]) -> T:
    """Await a Pending from a coroutine. Cancelling the waiter does not cancel the work."""
    if not pending.done:
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        pending.listen(partial(_wake, future))
        await future
    return pending.result()


def _wake(future: asyncio.Future[None], _: Pending[Any]) -> None:
    if not future.done():
        future.set_result(None)


async def answer_to(asked: bytes | Pending[bytes]) -> bytes:
    """Await the answer of an operation, which may be there already."""
    return await wait(asked) if isinstance(asked, Pending) else asked


async def side_by_side(works: Iterable[Coroutine[Any, Any, T]]) -> list[T]:
    """Run them concurrently, and return their results in order. The first error ends them all.

    It is no `TaskGroup`. Before Python 3.13, a group that fails leaves its caller marked as
    cancelled, and up to 3.11.2 the caller's next timeout then ends it without an error.
    """
    tasks: list[asyncio.Task[T]] = []
    errors: list[BaseException | None] = []
    try:
        tasks += map(asyncio.create_task, works)
        if tasks:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
    except BaseException as own:  # noqa: BLE001  # Compiled code must not wait in a `finally`.
        errors.append(own)
    errors += [it.exception() for it in tasks if it.done() and not it.cancelled()]
    if running := [each for each in tasks if each.cancel()]:
        await asyncio.gather(*running, return_exceptions=True)
    for error in errors:
        if error is not None:
            raise error
    return [task.result() for task in tasks]


async def wait_until_set(event: asyncio.Event, seconds: float) -> bool:
    """Wait for an event, but no longer than `seconds`. Return whether it is set."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
    return event.is_set()


async def rest(news: asyncio.Event, seconds: float) -> None:
    """Wait so long, unless woken since the last rest."""
    await wait_until_set(news, seconds)
    news.clear()


def doubling_pauses(first: float, most: float) -> Iterator[float]:
    """Yield the seconds to wait between tries: each twice the one before, up to `most`."""
    pause = first
    while True:
        yield pause
        pause = min(2 * pause, most)
