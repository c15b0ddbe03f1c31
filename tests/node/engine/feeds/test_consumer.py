"""A target gets every change at least once, and the cursor never passes what it lacks."""

import asyncio
from functools import partial

from stator_core.clock import milliseconds_of, stamp_at
from stator_core.engine.partitions.state import FeedCursor
from stator_core.errors import ServiceUnavailable
from stator_core.model.formats.change_format import ChangeDamaged, stamp_of
from stator_node.engine.feeds.consumer import BatchConsumer, Consumers
from stator_node.engine.feeds.fill_turns import FillTurns
from stator_node.engine.feeds.portions import Limit
from stator_node.interfaces import StorageFailed
from support.engine.led_feed import LedFeed
from support.virtual_time import run


class Target:
    """A call takes a tenth of a second. `batches` have the seconds of changes, or "items"."""

    def __init__(self, turns=None):
        self.source, self.consumers, self.turns = LedFeed(), Consumers(), turns
        self.batches, self.fault, self.calls = [], None, 0

    def wake(self, kind=None):
        self.consumers.wake(self.source, "c", partial(kind or Sending, self))

    async def call(self, batch):
        if batch:
            self.calls += 1
            await asyncio.sleep(0.1)
            if self.fault:
                raise self.fault
            self.batches.append(batch)

    @property
    def saved(self):
        return milliseconds_of(self.source.cursors["c"].delivered) / 1000


class Sending(BatchConsumer):
    limit = Limit(2)

    def __init__(self, target, cursor):
        super().__init__(target.source, cursor, target.turns)
        self._target = target

    async def take_changes(self, changes):
        await self._target.call([milliseconds_of(stamp_of(key)) / 1000 async for key, _ in changes])

    async def take_items(self, items):
        await self._target.call(["item" async for _ in items])


def with_a_target(story):
    async def main():
        target = Target()
        await story(target, target.source)
        target.consumers.stop()

    def test():
        run(main())

    return test


@with_a_target
async def test_a_change_during_a_call_follows_at_once_and_the_cursor_a_second_later(target, source):
    source.write(1)
    target.wake()
    await asyncio.sleep(0.05)
    source.write(2)
    target.wake()

    await asyncio.sleep(0.2)
    assert (target.batches, target.saved) == ([[1], [2]], 0)
    await asyncio.sleep(1)
    assert target.saved == 2


@with_a_target
async def test_a_batch_that_fails_is_given_again_ever_more_slowly(target, source):
    source.write(1, 2, 3)
    target.fault = ServiceUnavailable("it is away")
    target.wake()
    await asyncio.sleep(10)
    (consumer,) = target.consumers
    assert (consumer.problem, target.saved, 10 < target.calls < 15) == ("it is away", 0, True)

    target.fault = None
    await asyncio.sleep(3)

    assert (target.batches, target.saved, consumer.problem) == ([[1, 2], [3]], 3, None)


@with_a_target
async def test_changes_and_the_items_that_were_there_take_turns(target, source):
    source.cursors["c"] = FeedCursor("c", 0, source.key(0).hex())
    source.put(1, 2, 3)
    source.write(1, 2, 3)
    target.wake()
    await asyncio.sleep(2)

    assert target.batches == [[1, 2], ["item", "item"], [3], ["item"]]
    assert source.cursors["c"] == FeedCursor("c", stamp_at(3000))


def test_two_partitions_send_their_items_at_a_time_and_the_others_their_changes():
    async def main():
        turns = FillTurns()
        targets = first, second, third, fourth = [Target(turns) for _ in range(4)]
        for target in targets:
            target.source.cursors["c"] = FeedCursor("c", 0, target.source.key(0).hex())
            target.source.put(*range(1, 7 if target is first else 41))
            target.wake()
        await asyncio.sleep(0.05)
        third.source.write(1)
        third.wake()
        await asyncio.sleep(0.2)
        assert [len(each.batches) for each in (first, second, fourth)] == [2, 2, 0]
        assert third.batches == [[1]]

        await asyncio.sleep(0.2)  # The first has sent all.
        assert (third.batches, fourth.batches) == ([[1], ["item", "item"]], [])

        second.consumers.stop()
        await asyncio.sleep(5)
        assert [each.source.cursors["c"].filled for each in (first, third, fourth)] == [None] * 3
        for target in targets:
            target.consumers.stop()

    run(main())


@with_a_target
async def test_a_cursor_that_cannot_be_stored_holds_up_no_change(target, source):
    source.refusal = StorageFailed("the disk is full")
    for second in (1, 2, 3):
        source.write(second)
        target.wake()
        await asyncio.sleep(2)
    assert (target.batches, target.saved) == ([[1], [2], [3]], 0)

    source.refusal = None
    await asyncio.sleep(2)
    assert target.saved == 3


@with_a_target
async def test_damage_is_repaired_and_not_passed_over(target, source):
    source.write(1)
    target.fault = ChangeDamaged("its checksum")
    target.wake()
    await asyncio.sleep(0.11)

    (consumer,) = target.consumers
    assert (source.repairs, consumer.position.delivered) == (1, 0)
    assert consumer.problem == "The table's data is damaged: its checksum"


@with_a_target
async def test_one_that_a_bug_has_ended_begins_again_at_its_cursor(target, source):
    source.write(1)
    target.fault = KeyError("a bug")
    target.wake()
    await asyncio.sleep(1)
    assert [*target.consumers] == []

    target.fault = None
    target.wake()
    await asyncio.sleep(1)
    assert target.batches == [[1]]


@with_a_target
async def test_a_successor_that_asks_for_it_waits_for_the_last_call_before_it(target, source):
    class InOrder(Sending):
        def waits_for(self, former):
            return True

    source.write(1)
    target.wake(InOrder)
    await asyncio.sleep(0.05)
    source.leads, target.source = False, LedFeed()
    target.source.write(1)
    target.wake(InOrder)

    await asyncio.sleep(0.04)
    assert target.calls == 1
    await asyncio.sleep(1)
    assert (target.batches, len([*target.consumers])) == ([[1], [1]], 1)


@with_a_target
async def test_one_that_takes_nothing_does_not_keep_the_loop(target, source):
    class Idle(Sending):
        async def take_changes(self, changes):
            target.calls += 1
            assert target.calls < 100

    source.write(1)
    target.wake(Idle)
    await asyncio.sleep(1)

    assert target.calls < 10


@with_a_target
async def test_one_that_a_bug_has_ended_needs_no_write_to_begin_again(target, source):
    source.write(1)
    target.fault = KeyError("a bug")
    target.wake()
    await asyncio.sleep(1)

    target.fault = None
    await asyncio.sleep(2)
    assert target.batches == [[1]]
