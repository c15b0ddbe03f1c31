"""Restores are exact in the simulated world (`archive_run.py`), and a careless archive is found."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from simulation.cluster_run import ending
from simulation.features import archive_run
from simulation.machines.world import SimulationFailed
from stator_core.engine.partitions import archive_spans
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.features.backups.archive.reading import reader, walk
from support.variants import thorough_but

pytestmark = pytest.mark.long


async def only_segments(self, name, records, hand_over=walk.Walk._hand_over):
    await hand_over(self, name, records if "/changes/" in name else ())


# What is replaced and by what, and the harm that it does.
MISTAKES = {
    "no commit time": (reader, "_time", lambda change: change.stamp, "is restored"),
    "a merge covers nothing": (
        archive_spans,
        "inherited",
        lambda *_: (),
        "is not whole|lacks the segment",
    ),
    "a bundle is not read": (walk.Walk, "_hand_over", only_segments, "is restored"),
}


def test_every_promise_holds_for_restores(archive_seed):
    archive_run.run(archive_seed)


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    *planted, harm = MISTAKES[name]
    monkeypatch.setattr(*planted)

    with pytest.raises(SimulationFailed, match=harm):
        list(map(archive_run.run, range(20)))


def the_store_stops_answering():
    run, answers = archive_run.ArchiveRun(0), True

    async def hang(_verb, _name):
        while not answers:  # noqa: ASYNC110  # Each process has a loop of its own.
            await asyncio.sleep(0.5)

    def trouble():
        return str(run.archive_manager.status()["trouble"] or "")

    with ending(run.world):
        run.bank.open()
        run.is_wanted, run.store.before = True, hang
        run.archive_manager.health.pool_problems = partial(
            pool_problems, run.cluster.supervisor._view
        )
        run.bank.admit({"g1": [({"transfer": 1}, 1.0)]})
        run.cluster.run(3.0)
        assert run.store.objects and not trouble()

        answers = False
        run.bank.need(lambda: "" if trouble() else "the silent store is not named", 20)
        assert "the object store has answered no request" in trouble()
        answers = True
        run.bank.need(trouble, 5)


def test_a_store_that_never_answers_is_named_until_it_answers():
    the_store_stops_answering()


def test_nodes_that_do_not_watch_the_store_are_found_out(monkeypatch):
    for role in ("control", "storage"):
        wiring = f"stator_node.features.backups.wiring.{role}"
        monkeypatch.setattr(f"{wiring}.WatchedStore", lambda store, _: store)

    with pytest.raises(SimulationFailed, match="the silent store is not named"):
        the_store_stops_answering()
