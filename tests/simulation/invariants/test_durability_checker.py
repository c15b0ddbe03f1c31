"""The checker refuses exactly the messages that a power cut could make untrue."""

from contextlib import nullcontext

import pytest

from simulation.invariants.durability_checker import check_durable
from simulation.promise import PromiseBroken
from stator_core.raft.messages import (
    NORMAL,
    AppendEntriesResponse,
    Entry,
    HardState,
    RequestVoteResponse,
)
from support.raft.memory_storage import MemoryStorage


@pytest.mark.parametrize(
    "message, is_early",
    [
        (AppendEntriesResponse(1, 2, 5, True, 1, 0), False),
        (AppendEntriesResponse(1, 2, 5, True, 2, 0), True),
        (AppendEntriesResponse(1, 2, 6, True, 1, 0), True),
        (AppendEntriesResponse(1, 2, 4, True, 2, 0), False),
        (AppendEntriesResponse(1, 2, 6, False, 2, 0), False),
        (RequestVoteResponse(1, 2, 5, True), False),
        (RequestVoteResponse(1, 3, 5, True), True),
        (RequestVoteResponse(1, 2, 6, True), True),
        (RequestVoteResponse(1, 3, 6, True, pre_vote=True), False),
    ],
)
def test_a_disk_with_one_entry_and_a_vote_for_2_in_term_5(message, is_early):
    synced = MemoryStorage()
    synced.write(HardState(5, 2, 0), [Entry(1, 5, NORMAL, b"")])

    with pytest.raises(PromiseBroken) if is_early else nullcontext():
        check_durable(message, synced)
