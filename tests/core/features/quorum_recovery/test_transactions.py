"""Which locks become items, and which transactions are listed."""

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.engine.transactions.messages import ABORTED, CANCELLED, Finish
from stator_core.features.quorum_recovery import transactions
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.transactions import Horizon, Traces, touched_by
from stator_core.model.formats import transaction_format as stored
from stator_core.model.formats.transaction_format import LOCK, Attempt, Decision, Effect, Lock

FIRST, SECOND, HEALTHY = (place_key(table, 5) for table in (1, 2, 3))
ID, COMMIT = b"a" * 16, 500


def horizon(first=1_000, second=1_000):
    """The tables 1 and 2 are sources, which have logged until these timestamps."""
    return Horizon(
        Source(place_key(table, 0).hex(), place_key(table + 1, 0).hex(), logged_until=until)
        for table, until in ((1, first), (2, second))
    )


def lock_at(anchor, primary=FIRST):
    return Lock(anchor + b"key", Attempt(ID, primary), COMMIT - 1, Effect.PUT, b"{}", 2)


def of_log(entries, of, sought=()):
    traces, taken, sent = Traces(), {}, Traces()
    for stamp, writes in entries:
        traces.add_entry(stamp, writes, taken, of, set(sought))
    sent.add_json(traces.to_json())
    return sent


@pytest.mark.parametrize("time, committed", [(COMMIT, [ID]), (CANCELLED, [])])
def test_a_surviving_decision_ends_the_locks_here_and_elsewhere(time, committed):
    traces = Traces([touched_by(lock_at(SECOND))], [], [Decision(ID, time, [SECOND, HEALTHY])])

    found = transactions.resolve(traces, horizon(second=COMMIT - 1), {})

    assert found == (committed, [Finish(HEALTHY, ID, time)], [])


@pytest.mark.parametrize("answer, committed", [(COMMIT, [ID]), (ABORTED, [])])
def test_a_primary_in_a_healthy_table_is_asked(answer, committed):
    traces = Traces([lock := touched_by(lock_at(SECOND, HEALTHY))])

    found = transactions.resolve(traces, horizon(), {ID: answer})

    assert transactions.undecided_elsewhere(traces, horizon()) == {Attempt(ID, HEALTHY)}
    assert (found.committed, found.doubtful) == (committed, [] if committed else [lock])


@pytest.mark.parametrize("second, listed", [(COMMIT - 2, [FIRST + b"key", SECOND]), (COMMIT, [])])
def test_a_commit_whose_lock_a_survivor_has_never_seen_is_listed(second, listed):
    decided = stored.decision_write(FIRST, Decision(ID, COMMIT, [SECOND]))
    log = [(COMMIT, [("items", FIRST + b"key", b"new"), decided])]

    found = transactions.resolve(of_log(log, of := horizon(second=second)), of, {})

    assert sorted(touched.key for touched in found.doubtful) == listed


@pytest.mark.parametrize("first, listed", [(COMMIT - 2, [HEALTHY + b"key"]), (COMMIT + 9, [])])
def test_a_finished_lock_whose_decision_a_survivor_has_never_seen_is_listed(first, listed):
    lock = lock_at(HEALTHY)
    finished = [("items", lock.item_key, b"new"), stored.removal(LOCK + lock.item_key)]
    log = [(COMMIT - 1, [stored.lock_write(lock)]), (COMMIT + 1, finished)]

    found = transactions.resolve(of_log(log, of := horizon(first=first)), of, {})

    assert [touched.key for touched in found.doubtful] == listed


def test_a_decision_that_only_a_log_still_has_commits_a_lock():
    log = [(COMMIT, [stored.decision_write(FIRST, Decision(ID, COMMIT, [SECOND]))])]
    traces = of_log(log, horizon(), sought=[ID])
    traces.locks.append(touched_by(lock_at(SECOND)))

    assert transactions.resolve(traces, horizon(), {}) == ([ID], [], [])


@pytest.mark.parametrize("is_written", [False, True])
def test_a_commit_of_a_deposed_leader_is_listed_if_another_table_rolled_it_back(is_written):
    lock, decision = lock_at(HEALTHY), Decision(ID, COMMIT, [HEALTHY])
    ended = [("items", lock.item_key, b"new")] * is_written + [stored.removal(LOCK + lock.item_key)]
    log = [
        (COMMIT - 1, [stored.lock_write(lock)]),
        (COMMIT, [("items", FIRST + b"key", b"new"), stored.decision_write(FIRST, decision)]),
        (COMMIT + 9, ended),
    ]
    sought = Traces(decisions=[decision]).attempt_ids

    found = transactions.resolve(of_log(log, horizon(), sought), horizon(), {})

    listed = [] if is_written else [FIRST + b"key", HEALTHY + b"key"]
    assert [touched.key for touched in found.doubtful] == listed
