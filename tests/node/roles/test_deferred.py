"""Parts of a control role that are attached at their first request."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import InternalServerError
from stator_node.interfaces import StorageFailed
from stator_node.pending import as_pending
from stator_node.roles.deferred import DeferredParts
from stator_node.roles.role import Role
from support.one_node import CALLER


class Started:
    """A role with the parts A and B. `routed` is a router's copy of its operations."""

    def __init__(self, *, defers=True, failing=""):
        self.role, self.operations, self.events, self.failing = Role(), {}, [], failing
        self.parts = parts = DeferredParts(self.role, self.operations)
        if defers:
            parts.defer()
        for name in "AB":
            parts.add(lambda name=name: self.attach(name), [name])
        self.routed = dict(self.operations)

    def attach(self, name):
        self.events.append(f"attach {name}")
        if name == self.failing:
            raise StorageFailed("unreadable")

        async def work():
            self.events.append(f"run {name}")
            try:
                await asyncio.Event().wait()
            finally:
                self.events.append(f"cancel {name}")

        self.role.run(work)
        self.role.at_stop(lambda: self.events.append(f"close {name}"))
        self.operations[name] = lambda *_: self.events.append(f"answer {name}") or name.encode()

    async def ask(self, name):
        return await as_pending(self.routed[name]({}, CALLER))


@pytest.mark.parametrize("defers", [True, False])
def test_parts_begin_and_end_in_the_same_order_whether_they_are_deferred_or_not(defers):
    async def main():
        started = Started(defers=defers)
        await started.role.start()
        assert (started.events == []) == defers
        assert await asyncio.gather(started.ask("B"), started.ask("A")) == [b"B", b"A"]
        assert started.routed["A"]({}, CALLER) == b"A"  # without a task from now on
        await started.role.stop()
        return started.events

    assert asyncio.run(main()) == [
        *("attach A", "attach B", "run A", "run B", "answer B", "answer A", "answer A"),
        *("cancel A", "cancel B", "close B", "close A"),
    ]


def test_after_a_failure_no_part_is_attached_twice_and_none_answers(caplog):
    async def main():
        started = Started(failing="B")
        await started.role.start()
        for name in "ABA":
            with pytest.raises(InternalServerError, match="restart"):
                await started.ask(name)
        with pytest.raises(InternalServerError, match="restart"):
            started.parts.require()
        await started.role.stop()
        return started.events

    assert asyncio.run(main()) == ["attach A", "attach B", "run A", "cancel A", "close A"]
    assert "unreadable" in caplog.text
