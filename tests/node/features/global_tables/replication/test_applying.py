"""Which writes from another Region win at a leader."""

import asyncio
from dataclasses import replace

from stator_node.features.global_tables.replication.applying import CONFLICT_BYTES_MAX
from stator_node.features.global_tables.replication.progress import Conflict
from support.global_tables.replicating import between_two, cut, settled
from support.monitoring.sdk_page import page
from support.one_node import item, key
from support.table_bodies import attributes, index
from support.vectors import vector_index


@between_two
async def test_an_item_that_an_index_here_leaves_out_arrives_and_holds_up_nothing(west, east):
    """It may be older than the index, or the other Region may not have the index yet."""
    for update in (
        {"VectorIndexUpdates": [{"Create": vector_index()}]},
        {"GlobalSecondaryIndexUpdates": [{"Create": index("by-b", "b")}]},
    ):
        definitions = attributes(b="N")
        await east.node.call(
            "UpdateTable", TableName="Music", AttributeDefinitions=definitions, **update
        )
        await east.node.rest()
    for each in (item("1", v="no vector"), item("2", b="no number"), item("3")):
        await west.node.call("PutItem", TableName="Music", Item=each)
    await asyncio.sleep(5)

    assert len(west.held()) == 3
    assert east.held() == west.held()


@between_two
async def test_the_last_writer_wins_even_if_it_changed_nothing_at_home(west, east):
    await west.write("same", "old")
    await settled(west, east)
    cut(west, east)
    for name, value in {"same": "old", "absent": None, "other": "won"}.items():
        await east.write(name, "lost")
        await west.write(name, value)

    assert await settled(west, east) == {"same": "old", "other": "won"}
    lost = await east.plane.conflicts(east.table)
    assert [each.key for each in lost] == [key("other"), key("absent"), key("same")]
    assert 'winning_region="west"} 3' in page([east.plane._replicator.applier.family()])
    east.skew = 3_601
    assert await east.plane.conflicts(east.table) == await west.plane.conflicts(west.table) == []


@between_two
async def test_a_clock_far_ahead_neither_freezes_an_item_nor_moves_the_other_clock(west, east):
    west.skew = 10**8
    await west.write("a", "from the future")
    await settled(west, east)
    await east.write("a", "later")

    assert await settled(west, east) == {"a": "later"}
    assert (await east.records())[-1]["dynamodb"]["ApproximateCreationDateTime"] <= east.now()


@between_two
async def test_a_batch_that_is_taken_in_steps_arrives_whole_with_its_conflicts(west, east):
    write_view = east.node.executor.write_view
    east.node.executor.write_view = lambda: replace(write_view(), is_step_full=lambda: True)
    cut(west, east)
    for name in "abc":
        await east.write(name, "lost")
        await west.write(name, "won")

    assert await settled(west, east) == dict.fromkeys("abc", "won")
    assert len(await east.plane.conflicts(east.table)) == 3


@between_two
async def test_the_recent_conflicts_of_all_tables_are_bounded_in_bytes(west, east):
    applier = east.plane._replicator.applier
    conflict = Conflict(east.now(), key("p" * 2_000, "s" * 1_000), 0, 0, "west")
    for identifier, count in enumerate((5, 1_000, 1_000, 1_000, 1_000)):
        applier._remember(identifier, [conflict] * count)

    kept = [len(applier.conflicts(identifier)) for identifier in range(5)]
    assert kept[0] == 5
    assert CONFLICT_BYTES_MAX / 2 < sum(kept) * 3_000 < CONFLICT_BYTES_MAX
