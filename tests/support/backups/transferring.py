"""One process in virtual time with the bucket `harbour`, for tests of exports and imports."""

import asyncio

from support.backups.memory_store import MemoryStore
from support.one_node import Node
from support.virtual_time import run


class Harbour:
    def __init__(self):
        self.node = Node(object_store=MemoryStore("harbour"))
        self.bucket = self.node.object_store.bucket("harbour")

    async def described(self, operation, **body):
        (description,) = (await self.node.call(operation, **body)).values()
        return description

    async def ended(self, begun):
        kind = "Export" if "ExportArn" in begun else "Import"
        arn = {f"{kind}Arn": begun[f"{kind}Arn"]}
        async with asyncio.timeout(120):
            while "EndTime" not in (shown := await self.described(f"Describe{kind}", **arn)):
                await self.let_pass(0.5)
        return shown

    async def let_pass(self, seconds):
        self.node.clock.advance(seconds)
        await asyncio.sleep(min(seconds, 20))
        return self.node.clock.now()

    async def crash_after(self, requests):
        """Lose power when the bucket has done so many more, and start again."""
        reached, usual = asyncio.Event(), self.bucket.after

        async def count(*_):
            nonlocal requests
            if (requests := requests - 1) == 0:
                reached.set()
                await asyncio.Future()

        self.bucket.after = count
        async with asyncio.timeout(120):
            while requests and not reached.is_set():
                await self.let_pass(0.5)
        self.bucket.after, old = usual, self.node
        self.node = Node(await old.crash(), object_store=old.object_store, clock=old.clock)


def in_a_harbour(story):
    """Runs the story at once."""

    async def main():
        await story(Harbour())

    run(main())
