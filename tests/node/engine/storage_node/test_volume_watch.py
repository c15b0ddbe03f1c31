"""Volumes that come back from copies serve nothing until a person has chosen a way on."""

from collections import defaultdict

import pytest

from simulation.quorum_recovery.recovery_world import TABLE, item_of
from simulation.quorum_recovery.volume_copies import copied_pool
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import MARK
from stator_node.engine.storage_node.volume_watch import MARK_SECONDS, VOLUME_KEY
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.engine.transport.frame_format import Kind
from stator_node.engine.transport.links import Address

pytestmark = pytest.mark.long

ALL = "n1", "n2", "n3"


@pytest.fixture
def pool():
    with copied_pool() as pool:
        pool.put("first")
        pool.run(2)
        yield pool


def write_and_wait(pool, key):
    pool.put(key)
    pool.run(3 * MARK_SECONDS)
    for each in pool.machines:
        each.disk.sync()  # A storage process does that within a second.


def refuses_writes(pool):
    return "ServiceUnavailable" in pool.error_of("PutItem", TableName=TABLE, Item=item_of("no"))


def replica_on(pool, name):
    return next(each for key, each in pool.node(name).host.partitions.items() if key)


def fork(pool, older):
    """The two older volumes take a write before the newest arrives."""
    (newest,) = set(ALL) - set(older)
    pool.stop(newest)
    pool.put_back(older)
    pool.restart_others()
    pool.start(*older)
    pool.run(8)
    pool.put("forked")
    pool.start(newest)
    pool.run(8)


def test_one_old_volume_is_named_and_replaced_while_the_others_serve(pool):
    old = pool.copy("n1")
    write_and_wait(pool, "second")
    pool.put_back(old)
    pool.start("n1")
    pool.run(8)

    pool.put("third")
    (problem,) = pool_problems(pool.clients["c1"].view)
    assert (problem.cause, problem.node_id) == ("VolumeRewound", "n1.1")
    pool.replace_volumes("n1")
    assert pool.scan() == ["first", "second", "third"]


@pytest.mark.thorough
def test_an_old_volume_makes_no_majority_with_a_node_that_was_away(pool):
    pool.lose("n2")
    old = pool.copy("n1")
    write_and_wait(pool, "second")
    pool.put_back(old)
    pool.start("n1")
    pool.run(3)

    pool.stop("n1", "n3")  # Now only its own disk knows.
    pool.restart_others()
    pool.start("n1", "n2")
    pool.run(6)

    assert refuses_writes(pool)
    pool.start("n3")
    pool.run(6)
    assert pool.scan() == ["first", "second"]


def test_a_node_that_was_away_and_has_caught_up_is_not_stopped_with_an_old_volume(pool):
    pool.lose("n2")
    old = pool.copy("n1")
    write_and_wait(pool, "second")
    pool.put_back(old)
    pool.start("n2")
    pool.run(6)
    write_and_wait(pool, "third")

    pool.stop("n3")  # No other node has heard the last mark from the lost volume itself.
    pool.restart_others()
    pool.start("n1")
    pool.run(6)
    pool.start("n3")
    pool.run(6)

    assert pool.rewound() == ["n1"]
    assert pool.scan() == ["first", "second", "third"]


def test_a_node_that_has_followed_an_old_volume_stops_even_while_that_is_down(pool):
    pool.lose("n2")
    old = pool.copy("n1")
    write_and_wait(pool, "second")
    pool.stop("n3")
    pool.put_back(old)
    pool.restart_others()
    pool.start("n1", "n2")
    pool.run(8)
    write_and_wait(pool, "forked")

    pool.stop("n1", "n2")
    pool.start("n2", "n3")
    pool.run(0.5)

    assert pool.rewound() == ["n2"]


@pytest.mark.thorough
def test_three_moments_are_refused(pool):
    copies = pool.copy("n3")
    write_and_wait(pool, "second")
    copies |= pool.copy("n1")
    pool.create_table("Later")
    write_and_wait(pool, "third")
    pool.put_back(copies | pool.copy("n2"))
    pool.restart_others()

    pool.start("n1", "n3")
    pool.run(6)
    assert refuses_writes(pool)
    pool.start("n2")
    pool.run(4)

    assert pool.rewound() == ["n1", "n3"]


@pytest.mark.thorough
def test_a_fork_stops_when_the_newest_volume_arrives(pool):
    older = pool.copy("n1", "n2")
    write_and_wait(pool, "second")
    fork(pool, older)

    assert pool.rewound() == ["n1", "n2"] and refuses_writes(pool)


def test_a_fork_between_two_marks_is_found_in_the_log(pool):
    newest = next(name for name in ALL if replica_on(pool, name).raft.leads)
    older = pool.copy(*(name for name in ALL if name != newest))
    remembered = dict(pool.node(newest).links.hello.marks.by_node)
    pool.put("second")
    pool.world.nodes[newest].disk.sync()
    assert pool.node(newest).links.hello.marks.by_node == remembered
    fork(pool, older)

    assert pool.rewound() == sorted(older)


def test_an_election_just_after_the_copies_does_not_give_one_term_two_logs(pool):
    leader = next(name for name in ALL if replica_on(pool, name).raft.leads)
    newest = next(name for name in ALL if name != leader)
    older = pool.copy(*(name for name in ALL if name != newest))
    hand_over = replica_on(pool, leader).hand_over
    pool.world.nodes[leader].loop.call_soon(hand_over, lambda it: it.startswith(newest))
    pool.run(1, until=lambda: replica_on(pool, newest).may_propose)
    pool.put("second")
    pool.world.nodes[newest].disk.sync()
    fork(pool, older)

    assert pool.rewound() == sorted(older)


def test_a_gateway_that_has_seen_more_than_all_volumes_stops_them(pool):
    copies = pool.copy(*ALL)
    pool.create_table("Later")
    pool.put_back(copies)
    pool.start(*ALL)
    pool.run(6)

    assert pool.rewound() == list(ALL)


@pytest.mark.thorough
def test_copies_of_a_stopped_pool_serve_at_once(pool):
    for name in ALL:
        pool.lose(name)
    copies = pool.copy(*ALL)
    pool.start(*ALL)
    pool.run(6)
    write_and_wait(pool, "second")

    pool.put_back(copies)
    pool.restart_others()
    pool.start(*ALL)
    pool.run(6)

    assert pool.scan() == ["first"] and not pool.rewound()


def test_an_idle_pool_stores_no_marks(pool):
    before = dict(pool.node("n1").links.hello.marks.by_node)
    pool.run(10)

    assert before and pool.node("n1").links.hello.marks.by_node == before


def test_the_peers_of_a_large_pool_store_a_mark_in_their_next_turn(pool):
    node = pool.node("n1")
    for name in (f"absent{number}" for number in range(27)):
        node.view.nodes[name] = NodeView(name, "z1", Address("127.0.0.1", 1))
    mark = node.requests.reported[MARK]
    before = mark()

    pool.put("second")
    for _ in range(30):
        durable = mark()
        pool.run(0.05)
        record = pool.node("n2").host.store.get_from("meta", VOLUME_KEY)
        assert mark() > durable or str(durable).encode() in record

    assert mark() > before


def test_the_marks_of_a_busy_node_leave_in_the_packets_of_its_pings(pool):
    connection = pool.node("n1").links.route("n2.1").connection
    send, sent_at = connection.send, defaultdict(set)

    def noted(kind, *rest):
        sent_at[kind].add(pool.world.now)
        return send(kind, *rest)

    for number in range(20):
        connection.send = noted if number >= 8 else send
        pool.put(f"key{number}")
        pool.run(0.2)

    assert len(sent_at[Kind.REQUEST]) >= 4 and sent_at[Kind.REQUEST] <= sent_at[Kind.PING]
