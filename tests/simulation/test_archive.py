"""Restores are exact in the simulated world (`archive_run.py`), and a careless archive is found."""

from __future__ import annotations

import pytest

from simulation import archive_run
from simulation.world import SimulationFailed
from stator_core.engine.partitions import archive_spans
from stator_node.engine.ingestion import ingest_entries
from stator_node.features.backups.archive.reading import reader, walk
from stator_node.features.backups.jobs import item_sinks
from support.variants import thorough_but

pytestmark = pytest.mark.long


async def only_segments(self, name, records, hand_over=walk.Walk._hand_over):
    await hand_over(self, name, records if "/changes/" in name else ())


async def not_ingested(*_):
    return True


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
    "a batch is lost": (item_sinks.ClusterSink, "_parts", lambda *_: (), "is filled with"),
    "a file is not ingested": (
        ingest_entries,
        "ingest_kept",
        not_ingested,
        "is filled with|differ",
    ),
}


def test_every_promise_holds_for_restores(archive_seed):
    archive_run.run(archive_seed)


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    *planted, harm = MISTAKES[name]
    monkeypatch.setattr(*planted)

    with pytest.raises(SimulationFailed, match=harm):
        list(map(archive_run.run, range(20)))
