"""Global tables keep their promises in the simulated world, and planted mistakes are found."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from simulation.machines.world import SimulationFailed
from simulation.regions import region_run
from simulation.regions import region_scenarios as plots
from stator_core.engine.partitions import partition
from stator_core.features.global_tables.batches import WRITES_MAX
from stator_core.features.global_tables.membership.copying import Duty
from stator_core.model.replicas.versions import following
from stator_node.engine.feeds import portions
from stator_node.engine.feeds.consumer import BatchConsumer
from stator_node.features.global_tables import node_requests
from stator_node.features.global_tables.membership.controller import Controller
from stator_node.features.global_tables.replication import reading
from stator_node.features.global_tables.replication.reading import own_writes
from stator_node.features.global_tables.replication.sender import Sender
from support.variants import thorough_but


async def one_ahead(changes):
    writes, oldest = await own_writes(changes)
    return writes if changes.is_all else writes[:-1], oldest


def at_once(*_):
    return asyncio.sleep(0)


async def third_region_goes_on(sender):
    """And the replica takes what it sends."""
    if sender._present_duty() is Duty.WAITS:
        sender.limit = portions.Limit(WRITES_MAX)  # Its round is over before the copy is.
        sender._send = partial(Sender._send, sender, is_copy=True)
        await BatchConsumer.step(sender)


async def passed_over(sender):
    changes = await sender.reader.changes(sender.position.delivered, sender.limit)
    await own_writes(changes)
    sender.position.advance(changes.until)


NO_ROUND = Controller, "_next_round", lambda _self, _agreement, _member, peer, _state: peer
WRONG_ITEM = "is resurrected|lost its winner"
ANY_HARM = f"differ by|the stream of|{WRONG_ITEM}"
# What is replaced and by what; a plot and its Regions; the harm that it does.
MISTAKES = {
    "no tombstones": (
        (partition, "tombstone_writes", lambda *_, **__: []),
        (plots.cuts, (1, 1), ANY_HARM),
    ),
    "a cursor runs ahead": (
        (reading, "own_writes", one_ahead),
        (plots.cuts, (1, 1), "differ by"),
    ),
    "the clock alone gives the version": (
        (partition, "following", lambda _, stamp, region, **__: (stamp, region)),
        (plots.clocks, (1, 1), ANY_HARM),
    ),
    "an expiry is a write of its time": (
        (partition, "following", lambda *asked, **_: following(*asked, by_service=False)),
        (plots.cuts, (1, 1), "lost its winner"),
    ),
    "sending before the sync": (
        (portions, "until_durable", at_once),
        (plots.unsynced, (1, 1), "was never durable"),
    ),
    "no round for an older copy": (NO_ROUND, (plots.put_back, (1, 1), "differ by")),
    "no round after giving up": (NO_ROUND, (plots.given_up, (1, 1, 1), "differ by")),
    "writes pass older locks": (
        (node_requests, "_check_older_locks", lambda *_: None),
        (plots.outage, (3, 1), WRONG_ITEM),
    ),
    "changes arrive amid files": (
        (Sender, "_hold_changes", third_region_goes_on),
        (plots.copied, (1, 1, 1), ANY_HARM),
    ),
    "a copy holds no changes back": (
        (Sender, "_hold_changes", passed_over),
        (plots.copied, (1, 1), ANY_HARM),
    ),
    "the last round passes locks": (
        (Sender, "_until_unlocked", at_once),
        (plots.removed, (3, 1), WRONG_ITEM),
    ),
}


def test_every_promise_holds_for_regions(region_seed, clean_run):
    assert clean_run(region_run, region_seed).operations["PutItem"]


@pytest.mark.long
def test_a_repair_round_that_could_not_be_saved_is_begun_later():
    region_run.run(0, plots.put_back_beside_a_full_disk, (1, 1, 1))


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_the_survivor_fills_a_new_region_whichever_object_is_applied_first(seed):
    region_run.run(seed, plots.wanted_again, (1, 1, 1))


@pytest.mark.long
def test_seed_37_holds_however_few_seeds_are_asked_for(clean_run):
    assert clean_run(region_run, 37).operations["PutItem"]


@pytest.mark.long
def test_a_seed_repeats_exactly(clean_run):
    assert region_run.run(1) == clean_run(region_run, 1)


@pytest.mark.long
@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    planted, (plot, shape, harm) = MISTAKES[name]
    monkeypatch.setattr(*planted)

    with pytest.raises(SimulationFailed, match=harm):
        [region_run.run(seed, plot, shape) for seed in range(60)]
