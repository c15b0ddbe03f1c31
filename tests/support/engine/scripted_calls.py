"""A `PartitionCalls` whose partitions are a function, for the senders of transactions' steps."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

from stator_node.pending import begun
from support.engine.scripted_links import LoopClock


class ScriptedCalls:
    """Each table is one partition. `answer(code, identifier, body)` returns bytes, or raises."""

    def __init__(self, answer):
        self.answer, self.sent, self.once, self.recent = answer, [], set(), None
        self.clock, self.chance, self.loop = LoopClock(), float, asyncio.get_running_loop()
        self.view = SimpleNamespace(
            partition_of=lambda *_: None,
            undeletion_flags={},
            poll=lambda **_: asyncio.sleep(0),
        )

    def send(self, identifier, _places, code, body, *, is_write, seconds):
        self.sent.append((code, identifier, body))
        if is_write:
            self.once.add(code)
        return begun(lambda: self.answer(code, identifier, body))


def key_in(identifier):
    """The stored key of an item of this table."""
    return identifier.to_bytes(4) + bytes(8) + b"item"
