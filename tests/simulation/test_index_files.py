"""An index that files have filled is exact (`index_run.py`), and a removed safeguard is found."""

from __future__ import annotations

import pytest

from simulation import index_run
from simulation.machines.world import SimulationFailed
from stator_core.engine.ingestion.index_files import Origin
from stator_core.engine.ingestion.tickets import Tickets
from stator_node.engine.feeds import index_rounds
from support.variants import thorough_but

pytestmark = pytest.mark.long


async def unconfirmed(*_):
    pass


MISTAKES = {
    "no entry makes a ticket void": (Tickets, "_make_void", lambda *_: None),
    "a sender does not confirm its lead": (index_rounds.IndexRounds, "_confirm", unconfirmed),
    "a round has too late a stamp": (
        index_rounds,
        "Origin",
        lambda start, end, stamp: Origin(start, end, stamp + (1 << 26)),
    ),
}


def test_every_promise_holds_for_a_new_index(index_seed):
    index_run.run(index_seed)


@pytest.mark.parametrize("name", thorough_but(next(iter(MISTAKES)), MISTAKES))
def test_a_mistake_is_found_out(name, monkeypatch):
    monkeypatch.setattr(*MISTAKES[name])

    with pytest.raises(SimulationFailed, match="other entries than the items give"):
        list(map(index_run.run, range(40)))
