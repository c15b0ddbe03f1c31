"""The rules of the transactions' protocol, and the product's code without each of them.

Each function takes the place of one of the product's, which it gets as its first argument.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from stator_core.engine.transactions import invocations, steps
from stator_core.engine.transactions.messages import ABORTED, UNDECIDED
from stator_core.model.formats.transaction_format import (
    DECISION,
    NO_DIGEST,
    Effect,
    read_lock,
)
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.replicas import snapshot_source, snapshots
from stator_node.engine.replicas.applying import Applying
from stator_node.engine.storage_node.requests.partition_requests import PartitionRequests
from stator_node.engine.transactions import lock_free_reads
from stator_node.engine.transactions.coordinator import AttemptRun
from stator_node.engine.transactions.lock_resolver import LockResolver
from stator_node.engine.transactions.participant import Participant
from stator_node.engine.transactions.recovery import Recovery
from stator_node.pending import as_pending

WRONG = "not serializable|money is made or lost|a repeat is answered"
LEFT = "a lock or a decision is left"


class Rule(NamedTuple):
    """`plot` is likeliest to miss it, and `harm` is a pattern of the failure."""

    owner: Any
    member: str
    instead: Callable[..., Any]
    plot: str
    harm: str


RULES: dict[str, Rule] = {}


def replaces(owner: Any, member: str, plot: str, harm: str = WRONG):
    def register(instead):
        RULES[instead.__name__] = Rule(owner, member, instead, plot, harm)

    return register


# Locks.


@replaces(steps, "prepare", "crowd")
def checked_items_are_not_locked(honest, *arguments):
    locks, verdict = honest(*arguments)
    return [each for each in locks if read_lock(*each[1:]).effect is not Effect.NONE], verdict


@replaces(steps, "try_actions", "crowd")
def transactions_pass_locks(honest, attempt, actions, write_view, *more):
    write_view.locked = ()
    return honest(attempt, actions, write_view, *more)


@replaces(PartitionRequests, "_lock_check", "laggard")
def single_writes_pass_locks(honest, self, hosted, request, asked):
    minds = request.operation in self._reads | self._give_reasons
    return honest(self, hosted, request, asked) if minds else None


@replaces(Applying, "_mind_transactions", "succession", f"{WRONG}|{LEFT}")
def a_new_leader_takes_up_nothing(honest, self, *, anew):
    honest(self, anew=False)


@replaces(Applying, "_mind_transactions", "reshaping", f"{WRONG}|{LEFT}")
def the_child_of_a_split_takes_up_nothing(honest, self, *, anew):
    honest(self, anew=anew and self._hosted.state.descriptor.parent_id is None)


@replaces(Applying, "_mind_transactions", "reshaping", f"{WRONG}|{LEFT}")
def a_merge_takes_up_nothing(honest, self, *, anew):
    honest(self, anew=anew and not self._hosted.state.absorbed)


@replaces(snapshots, "content_of", "succession", f"{WRONG}|differ by")
def snapshots_lack_the_records(honest, *arguments, **options):
    pieces = honest(*arguments, **options)
    return ([each for each in piece if each[0] != "transactions"] for piece in pieces)


@replaces(snapshot_source, "_owned", "succession", f"{WRONG}|differ by")
def snapshots_by_files_lack_the_records(honest, *arguments):
    return tuple(each for each in honest(*arguments) if each[0] != "transactions")


# Decisions.


@replaces(steps, "decide", "crowd")
def a_refusal_is_outvoted(honest, attempt, actions, votes, write_view):
    agreed = votes._replace(all_agree=True, answers=[{}] * len(votes.answers))
    return honest(attempt, actions, agreed, write_view)


@replaces(steps, "decide", "orphan")
def a_decision_is_not_written(honest, *arguments):
    writes, verdict = honest(*arguments)
    return [each for each in writes if not each[1].startswith(DECISION)], verdict


@replaces(steps, "abort", "sleeper")
def an_abort_leaves_no_mark(honest, *arguments):
    return [], honest(*arguments)[1]


@replaces(steps, "is_late", "sleeper")
def no_attempt_is_late(*_):
    return False


@replaces(LockResolver, "_resolution", "crowd")
async def undecided_counts_as_aborted(honest, *arguments):
    resolution = await honest(*arguments)
    return ABORTED if resolution == UNDECIDED else resolution


@replaces(AttemptRun, "to_verdict", "doubt")
async def an_unknown_decision_counts_as_aborted(honest, self):
    try:
        return await honest(self)
    except Exception:
        await self.finish(ABORTED)
        raise


@replaces(LockResolver, "finish", "orphan")
async def a_decision_is_forgotten_unconfirmed(honest, *arguments):
    await honest(*arguments)
    return []


@replaces(Recovery, "_end_old_locks", "doubt", LEFT)
def old_locks_stay(*_):
    pass


@replaces(Recovery, "_confirm_decisions", "orphan", LEFT)
def decisions_stay(*_):
    pass


# Reads.


@replaces(PartitionRequests, "_lock_check", "crowd")
def strong_reads_do_not_ask_home(honest, self, hosted, request, asked):
    return None if request.operation in self._reads else honest(self, hosted, request, asked)


@replaces(PartitionRequests, "_heard", "orphan")
def strong_reads_go_on_when_home_is_silent(honest, self, request, _):
    honest(self, request, as_pending(True))


@replaces(lock_free_reads, "has_moved", "hide and seek")
def items_are_read_once(*_):
    return False


@replaces(Participant, "_version_of_absent", "hide and seek")
def absent_items_have_one_version(*_):
    return 0


@replaces(RaftCommit, "witness", "usurper")
def a_condition_fails_without_a_lease(_, self, key):
    return self.group_of(key)


# Repeats and times.


@replaces(AttemptRun, "__init__", "laggard")
def tokens_are_not_kept(honest, self, calls, attempt, *more):
    honest(self, calls, attempt._replace(token=NO_DIGEST), *more)


@replaces(invocations, "earlier_outcome", "laggard")
def invocations_are_not_kept(_honest, *_arguments):
    return None


@replaces(AttemptRun, "_decide", "laggard", "out of its item's order")
def the_commit_time_ignores_the_votes(honest, self, numbers):
    self._stamp = 0
    return honest(self, numbers)


@replaces(steps, "finish", "orphan", "not the one commit time")
def each_item_has_its_own_commit_time(honest, table, lock, resolution, write_view):
    return honest(table, lock, resolution and write_view.stamp(), write_view)
