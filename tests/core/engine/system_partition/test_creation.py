"""However supervisors race, at most one set of first replicas is chosen."""

import random

import orjson
import pytest

from stator_core.engine.system_partition import creation
from stator_core.engine.system_partition.creation import Acceptor, Ballot, Proposal

NODES = 5


def proposer(name, acceptors, chance, chosen, latest):
    """Yields between any two messages. It reaches some of the nodes."""
    for number in range(1, 6):
        ballot, promised, accepted = Ballot(number, name), [], 0
        reached = chance.sample(range(NODES), chance.randint(2, NODES))
        for node in reached:
            acceptors[node] = acceptors[node].asked(ballot, None)
            promised += [acceptors[node]] * (acceptors[node].promised == ballot)
            yield
        if not creation.is_quorum(len(promised), NODES):
            continue
        proposal = latest(promised) or Proposal((name,), True)
        for node in reached:
            acceptors[node] = acceptors[node].asked(ballot, proposal)
            accepted += acceptors[node].promised == ballot
            yield
        if creation.is_quorum(accepted, NODES):
            chosen.add(proposal)


def race(seed, latest=creation.latest):
    chance, acceptors, chosen = random.Random(seed), [Acceptor()] * NODES, set()
    running = [proposer(name, acceptors, chance, chosen, latest) for name in "abc"]
    while running:
        if next(one := chance.choice(running), "ended"):
            running.remove(one)
    return len(chosen)


def test_of_racing_proposals_one_is_chosen():
    assert max(map(race, range(500))) == 1


def test_a_proposer_that_overlooks_what_was_accepted_is_found_out():
    assert any(race(seed, lambda _: None) > 1 for seed in range(500))


def test_version_1_keeps_its_bytes():
    acceptor = Acceptor().asked(Ballot(2, "a"), Proposal(("n1", "n2"), False))
    stored = (
        b'{"version":1,"promised":[2,"a"],"accepted_at":[2,"a"],"accepted":[["n1","n2"],false]}'
    )
    assert orjson.dumps(acceptor.to_json()) == stored
    assert creation.from_json(orjson.loads(stored)) == acceptor


@pytest.mark.parametrize(
    "zones, first",
    [("AABBCC", "024"), ("AAAB", "031"), ("AB", "01"), ("ABCD", "012")],
)
def test_the_first_replicas_are_in_different_zones_where_there_are_any(zones, first):
    assert creation.first_nodes({str(n): zone for n, zone in enumerate(zones)}) == tuple(first)


def test_a_quorum_is_a_majority_of_at_least_two():
    assert [creation.is_quorum(*each) for each in ((1, 1), (2, 3), (2, 4))] == [False, True, False]


def test_a_promise_of_another_version_is_refused():
    with pytest.raises(ValueError, match="of version 2"):
        creation.from_json(Acceptor().to_json() | {"version": 2})
