"""What clients ask of a small bank, and the history that its answers make. No input or output.

Ten items in two tables: accounts, between which money only moves; registers, which come and go; and
counters. Each write leaves its call's name as the value. The simulator and the tests with real
processes send the calls, and tell the `Ledger` what they hear.

All tries of a call with a token or an invocation id are one deed, which returns with the first
success. So a call that takes effect twice has no explanation.
"""

from __future__ import annotations

import itertools
import random
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from simulation.histories import serializability
from simulation.histories.serializability import ABSENT, Item, Step, Transaction
from simulation.promise import PromiseBroken
from simulation.workloads import TABLES, Key
from stator_core.model.tables.table import Table

Body = dict[str, Any]
BALANCE = 10  # of each account at first
UNKNOWN = "InternalServerError"
NOT_BEGUN = ("ServiceUnavailable", "ThrottlingException", "ResourceNotFoundException")
IN_PROGRESS = "TransactionInProgressException"
CONFLICT = "TransactionConflictException"
# Each unknown outcome may double the checkers' work: beyond so many, all calls are repeated.
DOUBTFUL_MAX = 4
# The usual mixture. `Ledger.draw` knows more kinds, which crowd on a few items for some plot.
WRITES = {"transfer": 4, "move": 2, "guarded": 3, "single": 4, "batch write": 1}
READS = {"get": 2, "get together": 3, "batch get": 1, "query": 1, "scan": 0.5}


def _keys_of(table: Table) -> list[Key]:
    """One partition key in each quarter of the hashes. The last has two items."""
    found = []
    kinds = ("account", "register", "account", "register", "counter")
    for kind, quarter in zip(kinds, (0, 1, 2, 3, 3), strict=True):
        name = f"{table.name}-{kind}-{quarter}"
        tried = (Key(name, kind, table, f"p{number}") for number in itertools.count())
        found.append(next(key for key in tried if key.place >> 62 == quarter))
    return found


KEYS = [key for table in TABLES for key in _keys_of(table)]
ACCOUNTS = [key for key in KEYS if key.kind == "account"]
COUNTERS = [key for key in KEYS if key.kind == "counter"]
REGISTERS = [key for key in KEYS if key.kind == "register"]


class Action(NamedTuple):
    """What is needed of one item and done to it: each a step without its key."""

    key: Key
    needs: tuple[Any, ...] = ()
    does: tuple[Any, ...] = ()

    @property
    def steps(self) -> list[Step]:
        return [Step(of[0], self.key.name, *of[1:]) for of in (self.needs, self.does) if of]

    def request(self) -> tuple[str, Body]:
        """As a member of TransactItems."""
        kind, body, values = "ConditionCheck", address_of(self.key), {}
        match self.does:
            case ("put", "", 0):
                kind = "Delete"
            case ("put", value, count):
                kind = "Put"
                body["Item"] = body.pop("Key") | {"value": {"S": value}, "n": {"N": str(count)}}
            case ("add", value, count):
                kind, body["UpdateExpression"] = "Update", "SET #v = :value ADD n :count"
                values |= {":value": {"S": value}, ":count": {"N": str(count)}}
        match self.needs:
            case ("has", ""):
                body["ConditionExpression"] = "attribute_not_exists(#v)"
            case ("has", value):
                body["ConditionExpression"], values[":had"] = "#v = :had", {"S": value}
            case ("covers", _, count):
                body["ConditionExpression"], values[":least"] = "n >= :least", {"N": str(count)}
        if self.needs:
            body["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
        if self.needs or values:
            body["ExpressionAttributeNames"] = {"#v": "value"}
        return kind, body | ({"ExpressionAttributeValues": values} if values else {})


@dataclass(slots=True)
class Call:
    """One request, and what its tries have come to. `doubts`: those that may yet take effect."""

    name: str
    operation: str
    body: Body
    actions: Sequence[Action]
    invocation: str = ""
    invoked: int | None = None
    returned: int | None = None
    answer: Body | None = None
    doubts: int = 0

    @property
    def writes(self) -> bool:
        return any(action.does for action in self.actions)

    @property
    def is_repeatable(self) -> bool:
        return bool(self.invocation) or "ClientRequestToken" in self.body


def address_of(key: Key) -> Body:
    return {"TableName": key.table.name, "Key": key.attributes}


def item_of(stored: Body | None) -> Item:
    return ABSENT if stored is None else (stored["value"]["S"], int(stored["n"]["N"]))


def transaction(name: str, actions: Sequence[Action], *, token: bool = True) -> Call:
    body = {"TransactItems": [dict([action.request()]) for action in actions]}
    body |= {"ClientRequestToken": name} if token else {}
    return Call(name, "TransactWriteItems", body, actions)


def single(name: str, action: Action, *, once: bool = False) -> Call:
    kind, body = action.request()
    body |= {"ReturnValues": "ALL_NEW"} if kind == "Update" else {}
    return Call(name, f"{kind}Item", body, [action], name if once else "")


def opening() -> Call:
    """Brings all the money that there will be, and one register."""
    funded = [Action(key, ("has", ""), ("put", "opening", BALANCE)) for key in ACCOUNTS]
    return transaction("opening", [*funded, Action(REGISTERS[0], (), ("put", "opening", 0))])


def reading(kind: str, keys: Sequence[Key]) -> Call:
    """A strong read of these keys, or of what lies with the first of them."""
    first, strong = keys[0], {"ConsistentRead": True}
    if kind == "get":
        operation, body, keys = "GetItem", address_of(first) | strong, [first]
    elif kind == "get together":
        operation = "TransactGetItems"
        body = {"TransactItems": [{"Get": address_of(key)} for key in keys]}
    elif kind == "batch get":
        operation, body = "BatchGetItem", {"RequestItems": {}}
        for key in keys:
            of_table = body["RequestItems"].setdefault(key.table.name, {"Keys": [], **strong})
            of_table["Keys"].append(key.attributes)
    else:
        operation, body = kind.title(), {"TableName": first.table.name, **strong}
        if first.table.local_indexes and len(keys) % 2:
            body["IndexName"] = first.table.local_indexes[0].name
        keys = [key for key in KEYS if key.table is first.table]
        if kind == "query":
            body["KeyConditionExpression"] = "pk = :pk"
            body["ExpressionAttributeValues"] = {":pk": {"S": first.pk}}
            keys = [key for key in keys if key.pk == first.pk]
    return Call(kind, operation, body, [Action(key) for key in keys])


class Ledger:
    """Draws calls and takes down their answers. Raises PromiseBroken for one that cannot be."""

    def __init__(self, clock: Callable[[], int]) -> None:
        self.writes: list[Call] = []
        self.outcomes: Counter[str] = Counter()
        self._clock = clock
        self._reads: list[Transaction] = []
        self._names = (f"w{number}" for number in itertools.count())
        self._seen = {key.name: "" for key in KEYS}  # so that conditions have a chance

    # Asking.

    def draw(self, kinds: Mapping[str, float], chance: random.Random) -> Call:
        (kind,) = chance.choices(list(kinds), list(kinds.values()))
        if kind == "seek":
            return reading("get together", REGISTERS[:2])
        if kind in READS:
            some = chance.sample(KEYS, chance.randint(2, 3))
            return reading(kind, chance.choice((ACCOUNTS, REGISTERS, some)))
        name = next(self._names)
        doubtful = sum(each.doubts for each in self.writes if not each.is_repeatable)
        once = doubtful >= DOUBTFUL_MAX or chance.random() < 0.6
        if kind == "batch write" and doubtful < DOUBTFUL_MAX:
            put = Action(chance.choice(REGISTERS), (), ("put", name, 0))
            asked = {put.key.table.name: [{"PutRequest": {"Item": put.request()[1]["Item"]}}]}
            return Call(name, "BatchWriteItem", {"RequestItems": asked}, [put])
        if kind == "count":
            return single(name, Action(COUNTERS[-1], (), ("add", name, 1)), once=once)
        if kind in ("swap", "miss"):
            needs = self._as_seen(REGISTERS[0]) if kind == "swap" else ("has", "nobody's")
            return single(name, Action(REGISTERS[0], needs, ("put", name, 0)))
        if kind in ("single", "batch write"):
            return single(name, self._write(name, chance.choice(KEYS), chance), once=once)
        actions = self._actions(kind, name, chance)
        return transaction(name, chance.sample(actions, len(actions)), token=once)

    def _actions(self, kind: str, name: str, chance: random.Random) -> list[Action]:
        if kind == "transfer":
            payer, *payees = chance.sample(ACCOUNTS, chance.randint(2, 3))
            each = chance.randint(1, 4)
            total = each * len(payees)
            paid = [Action(key, (), ("add", name, each)) for key in payees]
            return [Action(payer, ("covers", "", total), ("add", name, -total)), *paid]
        if kind == "count both":
            return [Action(key, (), ("add", name, 1)) for key in COUNTERS]
        if kind == "wide":
            return [Action(key, (), ("add", name, int(key.kind == "counter"))) for key in KEYS]
        if kind in ("move", "hide"):
            pair = chance.sample(REGISTERS, 2) if kind == "move" else REGISTERS[:2]
            target, source = sorted(pair, key=lambda key: self._seen[key.name])
            left = Action(source, self._as_seen(source), ("put", *ABSENT))
            return [left, Action(target, (), ("put", name, 0))]
        if kind in ("skew", "skew back"):
            checked, other = REGISTERS[:2] if kind == "skew" else reversed(REGISTERS[:2])
            return [Action(checked, self._as_seen(checked)), Action(other, (), ("put", name, 0))]
        assert kind == "guarded"
        checked, *written = chance.sample(KEYS, chance.randint(2, 3))
        writes = [self._write(name, key, chance) for key in written]
        return [Action(checked, self._as_seen(checked)), *writes]

    def _write(self, name: str, key: Key, chance: random.Random) -> Action:
        needs = self._as_seen(key) if chance.random() < 0.3 else ()
        if key.kind == "register":
            return Action(key, needs, ("put", chance.choice((name, name, "")), 0))
        return Action(key, needs, ("add", name, int(key.kind == "counter")))

    def _as_seen(self, key: Key) -> tuple[str, str]:
        return "has", self._seen[key.name]

    # Hearing.

    def begin(self, call: Call) -> int:
        """A try is about to be sent. Gives its time."""
        now = self._clock()
        call.doubts += 1
        if call.invoked is None and call.writes:
            call.invoked = now
            self.writes.append(call)
        return now

    def heard(self, call: Call, began: int, error: str | None, answer: Body) -> bool:
        """The end of a try: the error's name, and the body. False: an SDK would try again."""
        self.outcomes[error or call.operation] += 1
        if error == UNKNOWN:
            return False
        call.doubts -= 1
        if error in (*NOT_BEGUN, IN_PROGRESS):
            return False
        if answer.get("UnprocessedKeys") or answer.get("UnprocessedItems"):
            return False
        if error is not None:
            self._refused(call, began, error, answer)
        elif not call.writes:
            self._read(call, began, answer)
        elif call.returned is None:
            call.returned, call.answer = self._clock(), answer
            self._seen |= {each.key.name: each.does[1] for each in call.actions if each.does}
        elif answer == call.answer:
            self.outcomes[f"{call.operation} again"] += 1
        else:
            raise PromiseBroken(f"a repeat is answered {answer}: {call}")
        return True

    def _refused(self, call: Call, began: int, error: str, answer: Body) -> None:
        """A false condition has read its item."""
        if call.returned is not None and call.returned < began:
            raise PromiseBroken(f"a repeat is answered {error}: {call}")
        alone = [answer | {"Code": error.removesuffix("Exception")}]
        for action, why in zip(call.actions, answer.get("CancellationReasons", alone), strict=True):
            if why["Code"] == "ConditionalCheckFailed":
                found = {action.key.name: item_of(why.get("Item"))}
                if serializability.after(action.steps, found) is not None:
                    raise PromiseBroken(f"{found} is no reason to refuse {call}")
                self._saw(call, began, found)
            elif why["Code"] not in ("None", "TransactionConflict", "ThrottlingError"):
                raise PromiseBroken(f"{why} is no answer to {call}")

    def _read(self, call: Call, began: int, answer: Body) -> None:
        names = [action.key.name for action in call.actions]
        if call.operation in ("GetItem", "TransactGetItems"):
            items = [item_of(each.get("Item")) for each in answer.get("Responses", [answer])]
            self._saw(call, began, dict(zip(names, items, strict=True)))
            return
        pages = answer["Responses"].values() if "Responses" in answer else [answer["Items"]]
        found = {item["sk"]["S"]: item for page in pages for item in page}
        for name in names:  # These promise a moment for each item, not one for all.
            self._saw(call, began, {name: item_of(found.get(name))})

    def _saw(self, call: Call, began: int, items: Mapping[str, Item]) -> None:
        steps = tuple(Step("is", name, *item) for name, item in items.items())
        self._reads.append(Transaction(call.name, steps, began, self._clock()))
        self._seen |= {name: value for name, (value, _) in items.items()}
        if all(key.name in items for key in ACCOUNTS):
            if sum(items[key.name][1] for key in ACCOUNTS) != BALANCE * len(ACCOUNTS):
                raise PromiseBroken(f"money is made or lost: {items}")

    # Judging.

    def history(self) -> list[Transaction]:
        deeds = list(self._reads)
        for call in self.writes:
            steps = [step for action in call.actions for step in action.steps]
            if call.answer and "Attributes" in call.answer:
                steps.append(Step("is", steps[0].key, *item_of(call.answer["Attributes"])))
            if call.returned is not None or call.doubts:
                deeds.append(Transaction(call.name, tuple(steps), call.invoked, call.returned))
        return deeds

    def check(self) -> None:
        verdict = serializability.check(self.history())
        if verdict.answer != "linearizable":
            raise PromiseBroken(verdict.explanation)
