"""The gateway's two-phase commit: prepare elsewhere, decide at the primary partition, finish.

The gateway stores nothing. It may die or sleep at any moment, and `recovery.py` ends what it has
left. Invariants: an attempt is decided at most once, and the gateway aborts its locks only when it
surely was not committed.

An attempt is *quick* at first. If its items turn out to be large as JSON, a *slow* one follows. It
prepares one action at a time, so that no leader is blocked for long, and its locks last longer.

A first attempt that has much work for one partition is *divided*: it prepares all its actions, in
small requests. If its locks expire before it has decided, the next attempt is not divided.

An attempt with a token also claims that at its home, together with its first locks (the core's
`tokens.py`). Only a retry could meet the claim, so the primary ends it later, along with others.

A divided attempt evaluates its actions twice, and its locks can give other writes a conflict even
if one partition has all its items.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Sequence
from functools import partial
from typing import Any

import orjson

from stator_core.clock import HybridClock
from stator_core.engine.transactions import steps, tokens
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import (
    ABORTED,
    CANCELLED,
    Finish,
    Outcome,
    Verdict,
    Votes,
    read_verdict,
    step_body,
)
from stator_core.errors import (
    DynamoDBError,
    IdempotentParameterMismatchException,
    InternalServerError,
    ServiceUnavailable,
    TransactionInProgressException,
)
from stator_core.model.feeds import index_keys
from stator_core.model.formats.transaction_format import (
    ANCHOR_BYTES,
    DIVIDED_LOCK_SECONDS,
    NO_DIGEST,
    QUICK_LOCK_SECONDS,
    Attempt,
)
from stator_core.model.keys.key_format import hash_of
from stator_core.model.sizes import OLD_ITEMS_BYTES_MAX, STEP_BYTES_MAX
from stator_core.model.tables.table import Table
from stator_core.requests.transactions import units
from stator_core.requests.transactions.actions import Action, Reason, Token, Written
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import (
    TOTAL_SECONDS_MAX,
    PartitionCalls,
    Scattered,
)
from stator_node.engine.cluster_client.undeletion_flags import check_not_undeleted
from stator_node.engine.commit.request_steps import portions
from stator_node.engine.operations.transactions import Found
from stator_node.engine.operations.write_portions import UNDIVIDED_BYTES, write_weights
from stator_node.engine.transactions import fan_out
from stator_node.engine.transactions.lock_free_reads import read_together
from stator_node.pending import Pending, Tasks

PROMPT_ATTEMPTS = 5  # Further ones follow after a pause.
PAUSE_SECONDS = 0.25
CLAIM = -1  # the claim of the token, among the numbers of an attempt's actions
ROUND_BYTES = 512 * 1024  # of the items that a divided attempt prepares at the same time
STEP_SECONDS_MIN = 1.0
# A slow attempt has this long for each action, within `steps.ATTEMPT_SPAN`.
SLOW_ACTION_SECONDS = 5
SLOW_SECONDS_MAX = 50
FINISH_SECONDS = 1.0  # then recovery takes over
# A commit's locks are finished a little later, together with those of others. The delay is this
# share of the time that the transaction took, within these bounds.
PIGGYBACK_SHARE = 0.3
PIGGYBACK_SECONDS_MIN = 0.002
PIGGYBACK_SECONDS_MAX = 0.05
SAME_TOKEN_TRIES_MAX = 25
SAME_TOKEN_SECONDS = 0.02
TOO_SLOW = "The transaction's partitions did not answer in time. Nothing was written: try again."


class Coordinator:
    """The `TransactionEngine` of a gateway."""

    def __init__(self, partition_calls: PartitionCalls) -> None:
        self._calls = partition_calls
        self._stamps = HybridClock()
        self._tasks = Tasks()
        self._under_way = 0
        self._committed: dict[bytes, list[Finish]] = {}  # by anchor
        self._finishing: asyncio.TimerHandle | None = None

    def write(
        self, actions: Sequence[Action], token: Token | None, invocation: Invocation | None = None
    ) -> Pending[Written]:
        anchors = (each.key[:ANCHOR_BYTES] for each in actions)
        # Finish earlier commits now if the gateway is idle, or this one might meet their locks.
        if not (self._under_way and self._committed.keys().isdisjoint(anchors)):
            self._finish()
        return self._tasks.start(self._write(actions, token, invocation))

    def read(self, items: Sequence[tuple[Table, bytes]]) -> Pending[list[Found]]:
        return self._tasks.start(self._read(items))

    async def _read(self, items: Sequence[tuple[Table, bytes]]) -> list[Found]:
        found = await read_together(self._calls, [key for _, key in items])
        check_not_undeleted(self._calls.view.undeletion_flags, (table for table, _ in items))
        return found

    async def _write(
        self, actions: Sequence[Action], token: Token | None, invocation: Invocation | None
    ) -> Written:
        partition_calls, clock = self._calls, self._calls.clock
        started = clock.monotonic()
        deadline = started + TOTAL_SECONDS_MAX
        primary = min(each.key for each in actions)[:ANCHOR_BYTES]
        slow_seconds = min(SLOW_ACTION_SECONDS * (1 + len(actions)), SLOW_SECONDS_MAX)
        lock_seconds = QUICK_LOCK_SECONDS
        if sum([len(orjson.dumps(each.sent)) for each in actions]) > STEP_BYTES_MAX:
            lock_seconds, deadline = slow_seconds, started + slow_seconds
        elif self._is_heavy_for_a_partition(actions):
            lock_seconds = DIVIDED_LOCK_SECONDS
        called_at = 0
        for attempts in itertools.count(1):
            began = self._stamps.next(int(clock.now() * 1000))
            called_at = called_at or began
            own_id = steps.attempt_id(began, int(partition_calls.chance() * 2**53), lock_seconds)
            attempt = Attempt(own_id, primary, *(token or ()))
            run = AttemptRun(partition_calls, attempt, actions, deadline, called_at, invocation)
            self._under_way += 1
            try:
                verdict = await run.to_verdict()
            finally:
                self._under_way -= 1
            self._stamps.observe(verdict.stamp)  # The primary's clock judges if an attempt is late.
            if verdict.outcome is Outcome.DONE and (run.is_slow or run.is_divided):
                # Its locks end slowly too, and the client's next write should not meet them.
                await run.finish(verdict.stamp)
                self._note_index_keys(run.index_keys)
                return Written(verdict.answers)
            if verdict.outcome is Outcome.DONE:
                # The client need not wait, because a request that meets a lock asks the primary.
                self._finish_later(run.finishes(verdict.stamp), clock.monotonic() - started)
                if run.is_contended:
                    self._finish()
                self._note_index_keys(run.index_keys)
                return Written(verdict.answers)
            if verdict.outcome is Outcome.CANCELLED:
                await run.finish(CANCELLED)
                raise tokens.cancellation_of(run.reasons)
            await run.finish(ABORTED)
            if verdict.outcome is Outcome.REPLAYED:
                changed = [(action, index_keys.any_keys(action.table)) for action in actions]
                self._note_index_keys(changed)
                return Written(verdict.answers or units.without_receipt(actions), replayed=True)
            if verdict.outcome is Outcome.IN_PROGRESS:
                raise TransactionInProgressException(tokens.IN_PROGRESS)
            if verdict.outcome is Outcome.TOO_SLOW:
                lock_seconds, deadline = slow_seconds, clock.monotonic() + slow_seconds
            elif run.is_divided:
                lock_seconds = QUICK_LOCK_SECONDS
            if attempts >= PROMPT_ATTEMPTS:
                await asyncio.sleep(PAUSE_SECONDS)
            if clock.monotonic() >= deadline:
                break
        raise ServiceUnavailable(TOO_SLOW)

    def _note_index_keys(self, changed: Sequence[tuple[Action, list[bytes]]]) -> None:
        """Note a commit's index keys. An item's own hash is a source too, for it may be locked."""
        recent, view = self._calls.recent, self._calls.view
        if recent is None:
            return
        for action, keys in changed:
            place = hash_of(action.key)
            partition = view.partition_of(action.table.identifier, place)
            sources = (place,) if partition is None else (partition.range.start, place)
            recent.index_keys.note(keys, sources, self._calls.clock.monotonic())

    def _is_heavy_for_a_partition(self, actions: Sequence[Action]) -> bool:
        if sum(_weights(actions)) <= UNDIVIDED_BYTES:
            return False
        parts = fan_out.divide(self._calls.view, actions, lambda each: each.key)
        return any(sum(_weights(part)) > UNDIVIDED_BYTES for part in parts)

    def _finish_later(self, finishes: list[Finish], took: float) -> None:
        """Finish a commit's locks soon, so that under load many share a request and an entry."""
        for each in finishes:
            self._committed.setdefault(each.anchor, []).append(each)
        if finishes and self._finishing is None:
            share = min(PIGGYBACK_SHARE * took, PIGGYBACK_SECONDS_MAX) if self._under_way else 0.0
            seconds = max(share, PIGGYBACK_SECONDS_MIN)
            self._finishing = self._calls.loop.call_later(seconds, self._finish)

    def _finish(self) -> None:
        """Send the finishes that `_finish_later` has collected."""
        if self._finishing is not None:
            self._finishing.cancel()
            finishes = [each for of_anchor in self._committed.values() for each in of_anchor]
            self._tasks.start(fan_out.finish(self._calls, finishes, FINISH_SECONDS))
            self._finishing, self._committed = None, {}


class AttemptRun:
    """Runs one attempt. Actions are named by index, and `anchors` are where it may lock items."""

    def __init__(
        self,
        partition_calls: PartitionCalls,
        attempt: Attempt,
        actions: Sequence[Action],
        deadline: float,
        called_at: int = 0,
        invocation: Invocation | None = None,
    ) -> None:
        """`called_at` is the timestamp of the call's start."""
        self._called_at = called_at
        self._calls = partition_calls
        self._attempt = attempt
        self._invocation = invocation
        self._actions = actions
        self._deadline = deadline
        self._answers: list[dict[str, Any] | None] = [None] * len(actions)
        self._stamp = 0
        self._is_too_slow = False
        self._token_key = b"" if attempt.token == NO_DIGEST else tokens.key_of(attempt.token)
        self._must_claim = bool(self._token_key)
        self._of_home = Outcome.DONE  # what the token's home has said
        self._claimed: list[bytes] = []  # the anchor of that home, if it may hold the claim
        self._old_items_bytes = 0
        self.is_slow = attempt.lock_seconds > DIVIDED_LOCK_SECONDS
        self.is_divided = attempt.lock_seconds == DIVIDED_LOCK_SECONDS
        self.is_contended = False  # Other requests may be waiting for its locks.
        self.reasons: list[Reason | None] = [None] * len(actions)
        self.anchors: dict[bytes, None] = {}
        self.index_keys: list[tuple[Action, list[bytes]]] = []  # that a commit changes

    async def to_verdict(self) -> Verdict:
        """Prepare and decide. Raises DynamoDBError.

        After InternalServerError the attempt may be committed. After any other it is not.
        """
        by_key = sorted(range(len(self._actions)), key=self._key)
        at_primary, *others = fan_out.divide(self._calls.view, by_key, self._key)
        away = [number for part in others for number in part]
        if is_in_rounds := self.is_slow or self.is_divided:
            away, at_primary = sorted(by_key), []  # so that the first reasons keep their items
        try:
            while await (self._prepare_in_rounds(away) if is_in_rounds else self._prepare(away)):
                verdict = await self._decide(sorted(at_primary))
                if verdict is not None:
                    return verdict
                # The primary has split, the entry would be too large, or an item must be waited
                # for: lock its items as well.
                away, at_primary = at_primary, []
        except InternalServerError:
            # The decision may be committed, so only the primary may release the locks.
            raise
        except DynamoDBError:
            await self.finish(ABORTED)
            raise
        if self._of_home is Outcome.IN_PROGRESS:
            return Verdict(Outcome.IN_PROGRESS, self._stamp)
        return Verdict(Outcome.TOO_SLOW if self._is_too_slow else Outcome.GIVEN_UP, self._stamp)

    def finishes(self, resolution: int) -> list[Finish]:
        """A claim is among them only if the primary has no decision by which to end it."""
        anchors = [*self.anchors, *self._claimed] if resolution == ABORTED else self.anchors
        return [Finish(anchor, self._attempt.id, resolution) for anchor in anchors]

    async def finish(self, resolution: int) -> None:
        seconds = self._seconds() if self.is_slow else FINISH_SECONDS
        await fan_out.finish(self._calls, self.finishes(resolution), seconds)

    def _portions(self, numbers: list[int]) -> list[list[int]]:
        if numbers == [CLAIM]:
            return [numbers]
        return [numbers[each] for each in portions(_weights(self._some(numbers)))]

    async def _prepare_in_rounds(self, numbers: list[int]) -> bool:
        rounds, now = [[number] for number in numbers], self._calls.clock.monotonic
        deadline = self._deadline
        if self.is_divided:  # It gives up when its locks expire, so that time is left for another.
            deadline = min(deadline, now() + DIVIDED_LOCK_SECONDS)
            sizes = [each.size for each in self._some(numbers)]
            rounds = [numbers[each] for each in portions(sizes, ROUND_BYTES)]
        for some in rounds:
            if now() >= deadline or not await self._prepare(some):
                return False
            if self._of_home is Outcome.REPLAYED:
                break
        return True

    async def _prepare(self, numbers: list[int]) -> bool:
        """Collect the votes on these actions. Return False if the primary is not to be asked."""
        for _ in range(SAME_TOKEN_TRIES_MAX):
            claim, self._must_claim = [CLAIM] if self._must_claim else [], False
            answers = await fan_out.send_parts(
                self._calls,
                OperationCode.PREPARE,
                [*claim, *sorted(numbers)],
                self._key,
                partial(self._prepare_body, len(numbers)),
                self._seconds(),
                self._portions if self.is_divided else None,
            )
            numbers = [each for part, answer in answers for each in self._note(part, answer)]
            errors = [answer for _, answer in answers if not isinstance(answer, bytes)]
            # What the home knows of the token comes before anything that the items say.
            if self._of_home in (Outcome.REPLAYED, Outcome.IN_PROGRESS):
                return self._of_home is Outcome.REPLAYED
            for error in errors:
                if isinstance(error, IdempotentParameterMismatchException):
                    raise error
            for error in errors:
                if not isinstance(error, InternalServerError):
                    raise error
            if errors or self._is_too_slow:
                return False
            if not numbers:
                return True
            await asyncio.sleep(SAME_TOKEN_SECONDS)
        raise TransactionInProgressException(tokens.IN_PROGRESS)

    def _prepare_body(self, count: int, part: list[int]) -> bytes:
        if part == [CLAIM]:
            call = Votes(called_at=self._called_at, invocation=self._invocation)
            return step_body(self._attempt, (), call)
        is_alone = len(part) == count and not self.anchors
        return step_body(self._attempt, self._some(part), is_alone=is_alone)

    def _note(self, part: list[int], answer: bytes | DynamoDBError) -> list[int]:
        """Record a partition's vote. Return the actions that must be sent again."""
        if part == [CLAIM]:
            self._note_claim(answer)
            return []
        if isinstance(answer, bytes):
            verdict = read_verdict(answer)
            self._stamp = max(self._stamp, verdict.stamp)
            self.is_contended |= verdict.is_contended
            if verdict.outcome is Outcome.WAIT:
                return part
            if verdict.outcome is Outcome.TOO_SLOW:
                self._is_too_slow = True
                return []
            if verdict.outcome is Outcome.CANCELLED:
                self._note_reasons(part, verdict)
                return []
            for number, told in zip(part, verdict.answers, strict=True):
                self._answers[number] = told
            self._note_index_keys(part, verdict)
        # Also after an error: the partition may have locked, with only its answer lost.
        for number in part:
            self.anchors[self._key(number)[:ANCHOR_BYTES]] = None
        return []

    def _note_claim(self, answer: bytes | DynamoDBError) -> None:
        if isinstance(answer, bytes):
            verdict = read_verdict(answer)
            self._of_home, self._stamp = verdict.outcome, max(self._stamp, verdict.stamp)
            is_held = verdict.outcome is Outcome.DONE
        else:
            is_held = isinstance(answer, InternalServerError)  # Only the answer may be lost.
        if is_held:
            self._claimed = [self._token_key[:ANCHOR_BYTES]]

    async def _decide(self, numbers: list[int]) -> Verdict | None:
        """Ask the primary to decide. Return None if these actions cannot share the decision.

        Nothing was done then. The primary is asked even after a refusal, because it records that
        for the token and may have reasons of its own. It also has the receipt for a replay.
        """
        tables = (each.table for each in self._actions)
        check_not_undeleted(self._calls.view.undeletion_flags, tables)
        is_replay, anchors = self._of_home is Outcome.REPLAYED, [*self.anchors, *self._claimed]
        all_agree = self._of_home is Outcome.DONE and not any(self.reasons)
        votes = Votes(
            self._answers, anchors, self._stamp, all_agree, 0, self._invocation, is_replay
        )
        if is_replay:
            numbers = []
        body = step_body(self._attempt, self._some(numbers), votes, is_alone=not self.anchors)
        keys = [self._attempt.primary, *map(self._key, numbers)]
        answer = fan_out.send(self._calls, OperationCode.DECIDE, keys, body, self._seconds())
        try:
            verdict = read_verdict(await answer)
        except Scattered:
            return None
        if verdict.outcome is Outcome.CANCELLED:
            self._note_reasons(numbers, verdict)
        self._note_index_keys(numbers, verdict)
        return None if verdict.outcome in (Outcome.TOO_LARGE, Outcome.WAIT) else verdict

    def _note_index_keys(self, part: list[int], verdict: Verdict) -> None:
        if verdict.index_keys:
            changed = map(index_keys.from_text, verdict.index_keys)
            self.index_keys += zip(self._some(part), changed, strict=True)

    def _note_reasons(self, part: list[int], verdict: Verdict) -> None:
        for number, reason in zip(part, verdict.reasons, strict=True):
            self.reasons[number] = reason
            # A partition limits each answer, but these attempts get many answers.
            if (self.is_slow or self.is_divided) and reason and "Item" in reason:
                is_first = not self._old_items_bytes
                self._old_items_bytes += len(orjson.dumps(reason))
                if self._old_items_bytes > OLD_ITEMS_BYTES_MAX and not is_first:
                    del reason["Item"]

    def _key(self, number: int) -> bytes:
        return self._token_key if number == CLAIM else self._actions[number].key

    def _some(self, numbers: list[int]) -> list[Action]:
        return [self._actions[number] for number in numbers]

    def _seconds(self) -> float:
        return max(STEP_SECONDS_MIN, self._deadline - self._calls.clock.monotonic())


def _weights(actions: Sequence[Action]) -> list[int]:
    return write_weights([(each.table, each.request) for each in actions])
