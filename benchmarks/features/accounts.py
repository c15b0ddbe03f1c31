"""What a change through IAM's API costs as the account grows.

    PYTHONPATH=benchmarks python -m features.accounts [USERS ...]

Makes users with a key each, and a gateway fetches after every change. Supervisor and gateway are
in this process, and the store is in memory: the figures are CPU time, without HTTP and syncs.
"""

from __future__ import annotations

import asyncio
import sys
import time
from typing import cast

import orjson

from stator_node.clock import SystemClock
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.accounts.account_sync import AccountSync
from stator_node.interfaces import Caller, ItemStore
from stator_node.memory import MemoryItemStore

NUMBER = "111122223333"


async def measure(users: int) -> str:
    clock, fetched = SystemClock(), 0
    book = AccountStore(cast(ItemStore, MemoryItemStore()), print, clock, NUMBER)

    async def ask(_code: object, body: bytes, _seconds: float) -> Answer:
        nonlocal fetched
        told = book.tell(orjson.loads(body))
        fetched += len(told)
        return Answer(Status.RESULT, told)

    fetching, operations = AccountSync(AccountCache(clock), ask, clock, NUMBER), book.operations()
    began = time.process_time()
    for number in range(users):
        for name in ("iam:CreateUser", "iam:CreateAccessKey"):
            operations[name]({"UserName": f"user-{number:04}"}, Caller("", NUMBER, ""))
            await fetching.fetch()
    seconds, changes = time.process_time() - began, 2 * users
    return f"| {users} | {seconds:.2f} | {seconds / changes * 1e6:.0f} | {fetched // changes} |"


def main() -> None:
    asyncio.run(measure(20))  # Imports what the first request needs.
    print("| users | seconds | microseconds a change | bytes fetched a change |")
    print("| --- | --- | --- | --- |")
    for users in map(int, sys.argv[1:] or (100, 1_000, 5_000)):
        print(asyncio.run(measure(users)))


if __name__ == "__main__":
    main()
