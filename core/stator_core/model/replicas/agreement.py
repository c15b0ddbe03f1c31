"""The shared state of a table's replicas: facts by name, each [VERSION, AUTHOR, VALUE].

    member:KEY     who a replica is; never changes        state:KEY      its `State`, as the version
    form           keys, local indexes and stream view    compared:KEY   see `repair_rounds.py`
    compare        a person has asked for a round         updating:KEY   it has overrides to apply
    legacy         when CreateGlobalTable made the table  unguarded:KEY  it may be disassociated
    evacuated:KEY  a person has sent its Region's clients away; see `region_health.py`
    merges:KEY     a person has accepted that it joins with its items

The others are those of `settings.py`, `time_to_live.py` and the modules of `membership/`. Of two
facts with one name the greater stays, so Regions agree whatever the order of their messages, and
hand on unknown facts.
"""

from __future__ import annotations

from enum import IntEnum
from operator import itemgetter
from typing import Any, NamedTuple

import orjson
from xxhash import xxh3_64_hexdigest

from stator_core.model.tables.table import Table

Facts = dict[str, list[Any]]
VERSION_MAX = 2**62
TYPES: dict[str, type] = {
    **dict.fromkeys(("form", "index", "strong"), dict),
    **dict.fromkeys(("ends", "expired_by", "behind", "group"), list),
    **dict.fromkeys(("mode", "class", "key", "expires_by", "incomplete"), str),
    **dict.fromkeys(("compared", "legacy", "read", "write", "max_read", "max_write"), int),
}


class State(IntEnum):
    """A member only moves forward. The numbers are stored."""

    INVITED = 0
    FILLING = 10
    FILLED = 20
    ACTIVE = 30
    LEAVING = 40  # and keeps its data
    DELETING = 50
    GONE = 60


class Member(NamedTuple):
    """A replica in an agreement.

    `source` is the key of the member that invited it, at `added` (epoch milliseconds). `is_made`
    means that it had no table before.
    """

    key: str
    region: str
    endpoint: str
    table_id: str
    source: str
    is_made: bool
    added: int
    state: State = State.INVITED


_STORED_FIELDS = itemgetter(*Member._fields[1:-1])


class Agreement:
    """A working copy, as the member with the key `own` has it."""

    def __init__(self, own: str, facts: Facts) -> None:
        self.own = own
        self.facts = dict(facts)
        self._everyone: list[Member] | None = None

    @staticmethod
    def of(table: Table | None) -> Agreement | None:
        agreed = table and table.replication and table.replication.agreed
        return Agreement(agreed["own"], agreed["facts"]) if agreed else None

    def stored(self) -> dict[str, Any]:
        return {"own": self.own, "facts": dict(self.facts)}

    def digest(self) -> str:
        return xxh3_64_hexdigest(_canonical(self.facts))

    def get(self, name: str) -> Any:
        return self.facts[name][2] if name in self.facts else None

    def version(self, name: str) -> int:
        return int(self.facts[name][0]) if name in self.facts else 0

    def put(self, name: str, value: object, now: float) -> None:
        """Set a fact, with a version that beats the one known here whatever the clock says."""
        if value != self.get(name):
            self.facts[name] = [max(self.version(name) + 1, int(now * 1000)), self.own, value]

    def merge(self, facts: Facts) -> None:
        """Merge another Region's facts.

        Raises ValueError, TypeError, LookupError or AttributeError if they are malformed.
        """
        self._everyone = None
        for name, fact in facts.items():
            version, author, value = fact
            kind = TYPES.get(name.partition(":")[0], object)
            is_valid = type(version) is int and 0 <= version < VERSION_MAX and type(author) is str
            if not is_valid or not (value is None or isinstance(value, kind)):
                raise ValueError(f"{name[:100]} is no fact")
            self.facts[name] = max(
                self.facts.get(name, fact), fact, key=lambda each: (*each[:2], _canonical(each[2]))
            )
        for each in self.everyone():
            if list(map(type, each)) != [str, str, str, str, str, bool, int, State]:
                raise ValueError("a member cannot be read")

    def member(self, key: str) -> Member:
        fields = self.facts[f"member:{key}"][2]
        return Member._make((key, *_STORED_FIELDS(fields), State(self.version(f"state:{key}"))))

    @property
    def me(self) -> Member:
        return self.member(self.own)

    @property
    def is_strong(self) -> bool:
        return "strong" in self.facts

    def everyone(self) -> list[Member]:
        """Return all members, in the order in which this Region learnt of them."""
        if self._everyone is None:
            names = (name for name in self.facts if name.startswith("member:"))
            self._everyone = [self.member(name.partition(":")[2]) for name in names]
        return self._everyone

    def others(self) -> list[Member]:
        return [it for it in self.everyone() if it.key != self.own and it.state < State.GONE]

    def partners(self) -> list[Member]:
        """Return the others that have a replica. Of two in one Region the older one counts."""
        joined = [each for each in self.others() if each.state > State.INVITED]
        by_age = sorted(joined, key=lambda each: (each.added, each.key), reverse=True)
        oldest = {each.region: each for each in by_age}
        return [each for each in joined if oldest[each.region] is each]

    def in_region(self, region: str) -> Member | None:
        members = self.me, *self.partners(), *self.others()
        return next((each for each in members if each.region == region), None)

    def is_gone(self, key: str) -> bool:
        return self.version(f"state:{key}") == State.GONE

    def add(self, member: Member) -> None:
        fields = {name: getattr(member, name) for name in Member._fields[1:-1]}
        self.facts[f"member:{member.key}"] = [0, "", fields]
        self.move(member.key, member.state)

    def move(self, key: str, state: State) -> None:
        self._everyone = None
        if state > self.version(f"state:{key}"):
            self.facts[f"state:{key}"] = [int(state), "", None]


def _canonical(value: object) -> bytes:
    return orjson.dumps(value, option=orjson.OPT_SORT_KEYS)
