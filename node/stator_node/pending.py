"""A lightweight future for the hot path.

An asyncio.Future runs its callbacks in the next loop iteration, and costs microseconds. A Pending
calls its listeners at once, so a write is answered straight from the completion of its sync.
Coroutines can await it. Invariants: it is resolved once, and listeners are called in the order in
which they were added. A listener that is added afterwards is called at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Generator, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Final

logger = logging.getLogger(__name__)

# A task that nobody listens to logs these errors. Others, such as refusals, are expected.
BUGS: Final = ArithmeticError, AssertionError, AttributeError, LookupError, RuntimeError, TypeError


class Pending[T]:
    """The future value or error of some work."""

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
        """Set the value and call the listeners. It must not be done yet."""
        assert not self.done
        self.done = True
        self.value = value
        for listener in self._listeners:
            listener(self)

    def fail(self, error: BaseException) -> None:
        """Set the error and call the listeners. It must not be done yet."""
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
        """Return the value, or raise the error. It must be done."""
        assert self.done
        if self.error is not None:
            raise self.error
        return self.value  # type: ignore[return-value]  # resolve() set it; T may itself be None.

    def __await__(self) -> Generator[Any, None, T]:
        """Wait for the result. Cancelling the waiting task does not cancel the work."""
        if not self.done:
            future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self.listen(partial(_wake, future))
            yield from future.__await__()
        return self.result()


def as_pending[T](answer: T | Pending[T]) -> Pending[T]:
    """Return `answer` if it is a Pending, or else a Pending that is resolved with it."""
    if isinstance(answer, Pending):
        return answer
    done: Pending[T] = Pending()
    done.resolve(answer)
    return done


def failed(error: BaseException) -> Pending[Any]:
    """Return a Pending that has failed with `error`."""
    done: Pending[Any] = Pending()
    done.fail(error)
    return done


def begun[T](work: Callable[[], T | Pending[T]]) -> Pending[T]:
    """Call `work`, and return its result or its exception as a Pending."""
    try:
        return as_pending(work())
    except Exception as error:  # noqa: BLE001  # The listener reports it.
        return failed(error)


def pass_on[T](to: Pending[T], done: Pending[T]) -> None:
    """Give `to` the value or the error of `done`."""
    if done.error:
        to.fail(done.error)
    else:
        to.resolve(done.result())


def then[T, U](pending: Pending[T], make: Callable[[T], U]) -> Pending[U]:
    """Return a Pending of `make(value)`. It fails if `pending` fails or `make` raises."""
    made: Pending[U] = Pending()

    def settle(done: Pending[T]) -> None:
        try:
            value = make(done.result())
        except Exception as error:  # noqa: BLE001  # The listener reports it.
            made.fail(error)
        else:
            made.resolve(value)

    pending.listen(settle)
    return made


def after[T, U](pending: Pending[T], go_on: Callable[[], U | Pending[U]]) -> Pending[U]:
    """Call `go_on` once `pending` is resolved, and return its result. It fails if either does."""
    made: Pending[U] = Pending()

    end = partial(pass_on, made)

    def begin(done: Pending[U | Pending[U]]) -> None:
        if done.error:
            made.fail(done.error)
        else:
            as_pending(done.result()).listen(end)

    then(pending, lambda _: go_on()).listen(begin)
    return made


def after_others[T](work: Callable[..., T | Pending[T]], *arguments: object) -> Pending[T]:
    """Call `work` once the event loop has polled its sockets again, and return its answer."""
    polled: Pending[None] = Pending()
    call_soon = asyncio.get_running_loop().call_soon
    call_soon(call_soon, polled.resolve, None)
    return after(polled, partial(work, *arguments))


def all_ended(several: Sequence[Pending[Any]]) -> Pending[None]:
    """Return a Pending that is resolved when all of these are done. There must be at least one."""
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

    def start[T](self, work: Coroutine[Any, Any, T]) -> Pending[T]:
        """Run a coroutine as a task. If the task is cancelled, the result is never done."""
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


async def _run[T](work: Coroutine[Any, Any, T], result: Pending[T]) -> None:
    try:
        value = await work
    except Exception as error:  # The listener reports it.
        if isinstance(error, BUGS) and not result.has_listeners:
            logger.exception("a background task failed unexpectedly")
        result.fail(error)
    else:
        result.resolve(value)


async def _for_ever() -> None:
    await asyncio.Event().wait()


def when_cancelled(stop: Callable[[], object]) -> asyncio.Task[None]:
    """Return a task that does nothing until it is cancelled, and then calls `stop`."""
    task = asyncio.get_running_loop().create_task(_for_ever())
    task.add_done_callback(lambda _: stop())
    return task


def _wake(future: asyncio.Future[None], _: Pending[Any]) -> None:
    if not future.done():
        future.set_result(None)


async def answer_to(asked: bytes | Pending[bytes]) -> bytes:
    """Await the answer of an operation, which may be there already."""
    return await asked if isinstance(asked, Pending) else asked


async def side_by_side[T](works: Iterable[Coroutine[Any, Any, T]]) -> list[T]:
    """Run them concurrently, and return their results in order. The first error ends them all.

    Unlike a `TaskGroup`, it raises that error itself, and compiled code may use it.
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
    """Wait for `news` to be set, for at most `seconds`, and then clear it."""
    await wait_until_set(news, seconds)
    news.clear()


def doubling_pauses(first: float, most: float) -> Iterator[float]:
    """Yield the seconds to wait between tries: each twice the one before, up to `most`."""
    pause = first
    while True:
        yield pause
        pause = min(2 * pause, most)
