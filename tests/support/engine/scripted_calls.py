"""A `PartitionCalls` whose partitions are a function, for the senders of transactions' steps."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import NamedTuple

import orjson

from stator_core.engine.transactions import messages
from stator_core.engine.transactions.messages import ABORTED, CANCELLED, Outcome, Verdict, Votes
from stator_core.model.formats.transaction_format import Attempt
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.pending import Pending, begun
from support.engine.scripted_links import LoopClock


class ScriptedCalls:
    """Each table is one partition. `answer(code, identifier, body)` returns bytes, or raises."""

    def __init__(self, answer):
        self.answer, self.sent, self.once, self.recent = answer, [], set(), None
        self.clock, self.chance, self.loop = LoopClock(), float, asyncio.get_running_loop()
        self.view = SimpleNamespace(
            partition_of=lambda *_: None,
            undeletion_flags={},
            poll=lambda **_: asyncio.sleep(0),
        )

    def send(self, identifier, _places, code, body, *, is_write, seconds):
        self.sent.append((code, identifier, body))
        if is_write:
            self.once.add(code)
        return begun(lambda: self.answer(code, identifier, body))


def key_in(identifier):
    """The stored key of an item of this table."""
    return identifier.to_bytes(4) + bytes(8) + b"item"


class Step(NamedTuple):
    """A step as its partition gets it, `at` so many seconds after the first."""

    name: str
    at: float
    seconds: float
    attempt: Attempt | None = None
    votes: Votes | None = None
    is_alone: bool = False


class VotingPartitions(ScriptedCalls):
    """Partitions that agree to every step, but for the verdicts or errors in `script`.

    Steps are called "claim", "prepare ab" or "decide a" after their items, and "commit 2",
    "cancel 2" or "abort home" after their tables. An entry of the script is used once.
    """

    def __init__(self, *script, takes=0.01):
        super().__init__(None)
        self.script, self.takes, self.steps = list(script), takes, []
        self._began = self.clock.monotonic()

    @property
    def names(self):
        return [each.name for each in self.steps]

    def send(self, identifier, _places, code, body, *, is_write, seconds):
        at, items = round(self.clock.monotonic() - self._began, 3), []
        if code is OperationCode.FINISH:
            kinds = {ABORTED: "abort", CANCELLED: "cancel"}
            kind = kinds.get(messages.read_finishes(body)[0].resolution, "commit")
            step = Step(f"{kind} {identifier if 0 < identifier < 10 else 'home'}", at, seconds)
        else:
            attempt, writes, votes = messages.read_step(body)
            items = [each.item["pk"]["S"] for each in writes]
            kind = "decide" if code is OperationCode.DECIDE else "prepare" if items else "claim"
            name = f"{kind} {''.join(items)}".strip()
            step = Step(name, at, seconds, attempt, votes, messages.attempt_of(body)[1])
        self.steps.append(step)
        told, answer = Verdict(Outcome.DONE, 5, [{"of": each} for each in items]), Pending()
        if entry := next((each for each in self.script if each[0] == step.name), None):
            self.script.remove(entry)
            told = Verdict(entry[1], 5) if isinstance(entry[1], Outcome) else entry[1]
        if isinstance(told, Exception):
            self.loop.call_later(self.takes, answer.fail, told)
        else:
            self.loop.call_later(self.takes, answer.resolve, orjson.dumps(told))
        return answer
