"""A range of vectors in virtual time: loading beside writes, building and saving its graph."""

from __future__ import annotations

import asyncio
import logging

import pytest

from stator_node.features.vectors import loaded_range, threads
from stator_node.features.vectors.arrays import graph
from support.vector_indexes.vector_replica import Replica, by_hand
from support.vectors import random_vectors
from support.virtual_hosts import in_virtual_time

pytestmark = pytest.mark.usefixtures("early_graphs")


@in_virtual_time
async def test_what_is_written_while_it_loads_wins_over_what_it_reads():
    replica, vectors = Replica(), random_vectors(600, 4, seed=1)
    replica.write(vectors)
    replica.held.load()
    while not replica.figure("loaded"):  # noqa: ASYNC110
        await asyncio.sleep(0)
    assert replica.figure("loaded") < 200
    names = list(vectors)
    changes = dict.fromkeys(names[::3]) | {
        name: [1, 0, -1, n] for n, name in enumerate(names[1::60])
    }
    replica.write(changes)

    assert await replica.search() == by_hand(vectors | changes)
    await asyncio.sleep(5)
    assert (replica.figure("loaded"), replica.figure("awaiting_graph")) == (400, 0)
    assert await replica.search() == by_hand(vectors | changes)


@pytest.mark.parametrize("case, idle_steps", [("unused", 5), ("searched", 0), ("closed", 1)])
@in_virtual_time
async def test_a_graph_is_built_on_idle_cores_unless_searches_wait(monkeypatch, case, idle_steps):
    replica, steps = Replica(), []

    def when_idle(_, work):
        steps.append(work())
        if case == "closed":
            replica.held.close()

    monkeypatch.setattr(threads.Threads, "when_idle", when_idle)
    monkeypatch.setattr(loaded_range, "CHANGES_MAX", 1_000)  # So it is one part.
    replica.write(random_vectors(5 * graph.ADDED_AT_ONCE, 4, seed=1))
    replica.held.load()
    if case == "searched":
        await replica.search()
    await asyncio.sleep(5)

    assert (len(steps), replica.figure("awaiting_graph")) == (idle_steps, 0)


@pytest.mark.parametrize("harm", [None, "cut", "no folder"])
@in_virtual_time
async def test_a_restart_uses_the_saved_graph_or_else_builds_one(
    tmp_path, monkeypatch, caplog, harm
):
    added, add = [], graph.Graph.add
    monkeypatch.setattr(graph.Graph, "add", lambda *it: (added.extend(it[2]), add(*it)))
    if harm == "no folder":
        (tmp_path / "vectors").touch()
    replica, vectors = Replica(tmp_path), random_vectors(500, 4, seed=1)
    replica.write(vectors)
    replica.held.load()
    await asyncio.sleep(5)
    replica.held.close()
    replica.write(later := random_vectors(7, 4, seed=2))
    if harm == "cut":
        (saved,) = (tmp_path / "vectors").iterdir()
        saved.write_bytes(saved.read_bytes()[:5_000])
    added.clear()

    replica.start()
    replica.held.load()
    await asyncio.sleep(5)

    assert await replica.search() == by_hand(vectors | later)
    assert len(added) == (507 if harm else 7)
    warnings = [each.getMessage() for each in caplog.records if each.levelno == logging.WARNING]
    assert any("rebuilt" in each for each in warnings) == bool(harm)
