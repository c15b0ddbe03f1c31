"""An application that adds to counters through the Python client, and catches no error.

Each increment returns the new value. So the answers for a counter must be 1, 2, 3 and so on,
each once, and the last of them must be what is stored.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from support.blackbox import wait_for

COUNTERS = 100


def increment(table, key):
    return {
        "TableName": table,
        "Key": {"pk": {"S": key}},
        "UpdateExpression": "ADD n :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
        "ReturnValues": "UPDATED_NEW",
    }


class Counters:
    def __init__(self, clients, table, at_once, pause_seconds):
        self._clients, self._table, self._pause_seconds = clients, table, pause_seconds
        self._done = [0] * at_once  # by each task
        self._values = {f"counter-{number}": [] for number in range(min(COUNTERS, at_once))}
        self._longest_seconds = 0.0
        self.stopping = threading.Event()
        self.running = None

    def goes_on(self):
        """Wait until each task has had another answer."""
        before = list(self._done)

        def all_have_moved():
            if self.running.done():
                self.running.result()
            return all(now > then for now, then in zip(self._done, before, strict=True))

        wait_for(all_have_moved, "an answer to each task")

    async def run(self):
        async with contextlib.AsyncExitStack() as stack:
            for client in self._clients:
                await stack.enter_async_context(client)
            await asyncio.gather(*map(self._count, range(len(self._done))))
            for key, values in self._values.items():
                stored = await self._clients[0].get_item(
                    TableName=self._table, Key={"pk": {"S": key}}, ConsistentRead=True
                )
                assert stored["Item"]["n"] == {"N": str(len(values))}, key
                assert sorted(values) == list(range(1, len(values) + 1)), key
        print(f"{sum(self._done)} increments, the slowest in {self._longest_seconds:.1f} s")

    async def _count(self, task):
        client = self._clients[task % len(self._clients)]
        key = f"counter-{task % COUNTERS}"
        while not self.stopping.is_set():
            began = time.monotonic()
            answer = await client.update_item(**increment(self._table, key))
            self._longest_seconds = max(self._longest_seconds, time.monotonic() - began)
            self._values[key].append(int(answer["Attributes"]["n"]["N"]))
            self._done[task] += 1
            await asyncio.sleep(self._pause_seconds)


@contextlib.contextmanager
def counting_load(clients, table, *, at_once, pause_seconds=0.0):
    """So many tasks at work with these asynchronous clients, which are closed at the end."""
    counters = Counters(clients, table, at_once, pause_seconds)
    with ThreadPoolExecutor(1) as thread:
        counters.running = thread.submit(asyncio.run, counters.run())
        try:
            counters.goes_on()
            yield counters
        finally:
            counters.stopping.set()
        counters.running.result()
