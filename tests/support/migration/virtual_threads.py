"""Runs code that blocks in threads on greenlets, in a time that jumps and always in the same order.

`Threads` offers what such code takes from `time`, `threading` and `concurrent.futures`. A thread
runs until it sleeps or waits. Threads belong to a `Process`, which can be killed or frozen.
"""

from __future__ import annotations

import heapq
import itertools
from collections import deque

from greenlet import GreenletExit, getcurrent, greenlet


class Process:
    def __init__(self):
        self.threads, self.is_killed, self.frozen_until = {}, False, 0.0


class Threads:
    def __init__(self):
        self.now = 0.0
        self._timers, self._order, self._processes = [], itertools.count(), []
        self._hub = getcurrent()

    def monotonic(self):
        return self.now

    def run(self, main):
        """Returns what `main` returns. An error that any thread does not catch is raised here."""
        results = []
        self.start(lambda: results.append(main()), self.process())
        try:
            while not results:
                assert self._timers, "every thread waits for another"
                self.now, _, thread = heapq.heappop(self._timers)
                if thread.process.frozen_until > self.now:
                    self.wake(thread, thread.process.frozen_until - self.now + 1e-6)
                elif not thread.process.is_killed:
                    thread.switch()
        finally:
            for process in self._processes:
                process.is_killed = True
                for thread in list(process.threads):
                    thread.throw()
        return results[0]

    def process(self):
        self._processes.append(Process())
        return self._processes[-1]

    def start(self, work, process=None):
        def run():
            work()
            del thread.process.threads[thread]

        thread = greenlet(run, self._hub)
        thread.process = process or getcurrent().process
        thread.process.threads[thread] = None
        self.wake(thread)

    def wake(self, thread, seconds=0.0):
        heapq.heappush(self._timers, (self.now + seconds, next(self._order), thread))

    def block(self):
        """Until another thread wakes this one."""
        if getcurrent().process.is_killed:
            raise GreenletExit
        self._hub.switch()

    def sleep(self, seconds):
        if seconds > 0:
            self.wake(getcurrent(), max(seconds, 1e-6))
            self.block()

    def lock(self):
        return _Lock(self)

    def pool(self, size):
        return _Pool(self, size)

    def wait(self, futures, seconds, _until):
        """Like `concurrent.futures.wait`, but it always takes a second, to keep the runs cheap."""
        self.sleep(max(seconds, 1))
        return _Waited([each for each in futures if each.done()])


class _Waited:
    def __init__(self, done):
        self.done = done


class _Lock:
    def __init__(self, threads):
        self._threads, self._queue = threads, deque()

    def __enter__(self):
        self._queue.append(getcurrent())
        if len(self._queue) > 1:
            self._threads.block()

    def __exit__(self, *_):
        self._queue.popleft()
        if self._queue:
            self._threads.wake(self._queue[0])


class _Future:
    __slots__ = ("error", "is_done", "threads", "value", "waiting")

    def __init__(self, threads):
        self.threads, self.is_done = threads, False
        self.value = self.error = self.waiting = None

    def done(self):
        return self.is_done

    def exception(self):
        if not self.is_done:
            self.waiting = getcurrent()
            self.threads.block()
        return self.error

    def result(self):
        if self.exception():
            raise self.error
        return self.value


class _Pool:
    def __init__(self, threads, size):
        self._threads, self._size = threads, size
        self._queue, self._workers, self._closing = deque(), 0, None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self._workers:
            self._closing = getcurrent()
            self._threads.block()

    def submit(self, work, *arguments):
        future = _Future(self._threads)
        self._queue.append((future, work, arguments))
        if self._workers < self._size:
            self._workers += 1
            self._threads.start(self._work)
        return future

    def map(self, work, values):
        return [each.result() for each in [self.submit(work, value) for value in values]]

    def _work(self):
        while self._queue:
            future, work, arguments = self._queue.popleft()
            try:
                future.value = work(*arguments)
            except Exception as error:  # noqa: BLE001 - a future hands on whatever was raised
                future.error = error
            future.is_done = True
            if future.waiting:
                self._threads.wake(future.waiting)
        self._workers -= 1
        if self._closing and not self._workers:
            self._threads.wake(self._closing)
