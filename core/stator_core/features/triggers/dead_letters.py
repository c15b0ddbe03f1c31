"""The tables of dead letters, whose items are the records that triggers have given up.

Such a table has one source, whose lineage it records in `Table.letters_of`. Its name is
SOURCE.dead-letters, or SOURCE.of-ID.dead-letters if that was taken. Invariant: a name alone makes
no table a source. Both must match, because policies and other Regions know a source by its name.

An item, version 1:

    trigger   its UUID
    letter    SEQUENCE_NUMBER EVENT_ID PART, so that a Query gives each item's records in order
    parts     over how many items the record lies
    record    that part of its JSON

The other attributes say why and when. Invariant: a record that is given up twice is there once.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Final, NamedTuple

from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.records import NO_STAMP, Record
from stator_core.json_types import Json
from stator_core.model.tables.guard import DEAD_LETTERS_SUFFIX
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item

KEPT_SECONDS: Final = 14 * 86_400
TABLE_BYTES_MAX: Final = 1 << 30
PART_CHARACTERS: Final = 90_000  # of up to four bytes each
SUFFIX: Final = DEAD_LETTERS_SUFFIX
EXPIRES: Final = "expires"
KEYS: Final = "trigger", "letter"
# As `letters_of`: an earlier release may have filled it for several tables of one name. Their
# triggers find their letters in it, but it takes no more, and has no source.
SHARED: Final = "shared"
NAME_CHARACTERS_MAX: Final = 255
_ID_AT_END: Final = re.compile(r"\.of-[0-9a-f]{8}\Z")


class Source(NamedTuple):
    """The table that a trigger is on, which may be deleted."""

    name: str
    lineage_id: str

    @classmethod
    def of(cls, table: Table) -> Source:
        return cls(table.name, table.lineage_id)

    @property
    def table_names(self) -> tuple[str, ...]:
        """The names that its table of dead letters may have. It gets the first that is free."""
        second = _ending_in(self.name, f".of-{self.lineage_id[:8]}{SUFFIX}")
        # `source_name` would take such a name's own end for the id.
        return (second,) if _ID_AT_END.search(self.name) else (table_name(self.name), second)

    def owns(self, letters: Table) -> bool:
        return letters.letters_of == self.lineage_id and letters.name in self.table_names


class Letter(NamedTuple):
    """One dead letter. `first` is the item of its first part, and `keys` are those of all parts."""

    record: Record
    first: Item
    keys: list[Item]

    @property
    def marker(self) -> str:
        """The marker from which reading goes on after this letter."""
        return str(self.keys[-1]["letter"]["S"])

    def shown(self) -> Json:
        return {
            "SequenceNumber": self.record.sequence_number,
            "Condition": self.first["condition"]["S"],
            "Calls": int(self.first["calls"]["N"]),
            "Error": self.first["error"]["S"],
            "GivenUpAt": int(self.first["givenUpAt"]["N"]),
            "Record": self.record.json.decode(),
        }


def table_name(source: str) -> str:
    """Return the usual name for the dead letters of the table `source`."""
    return _ending_in(source, SUFFIX)


def source_name(name: str) -> str:
    """Return the name that dead letters are named after, as far as it fits, or else `name`."""
    return _ID_AT_END.sub("", name.removesuffix(SUFFIX)) if name.endswith(SUFFIX) else name


def is_named_after(name: str, source: str) -> bool:
    """Return whether the dead letters of some table called `source` may have this name."""
    ending = name.removeprefix(source_name(name))
    return bool(ending) and name != source and name == _ending_in(source, ending)


def _ending_in(source: str, ending: str) -> str:
    return source[: NAME_CHARACTERS_MAX - len(ending)] + ending


def definition(source: str) -> Json:
    """Return the CreateTable request for the dead letters of the table `source`."""
    return {
        "TableName": table_name(source),
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in KEYS],
        "KeySchema": [
            {"AttributeName": name, "KeyType": role}
            for name, role in zip(KEYS, ("HASH", "RANGE"), strict=True)
        ],
    }


def items_of(uuid: str, given_up: GivenUp, now: float) -> Iterator[Item]:
    for record in given_up.records:
        text = record.json.decode()
        starts = range(0, len(text), PART_CHARACTERS)
        for part, start in enumerate(starts):
            yield {
                "trigger": {"S": uuid},
                "letter": {"S": f"{record.sequence_number} {record.event_id} {part:03d}"},
                "version": {"N": "1"},
                "parts": {"N": str(len(starts))},
                "record": {"S": text[start : start + PART_CHARACTERS]},
                "condition": {"S": given_up.condition},
                "calls": {"N": str(given_up.calls)},
                "error": {"S": given_up.problem or ""},
                "givenUpAt": {"N": str(int(now))},
                EXPIRES: {"N": str(int(now) + KEPT_SECONDS)},
            }


def letters_in(items: Iterable[Item]) -> Iterator[Letter]:
    """Yield the letters in a Query's items, skipping incomplete ones and anybody else's items."""
    for name, same in groupby(items, lambda each: each["letter"]["S"].rpartition(" ")[0]):
        parts = list(same)
        try:
            number, event_id = name.split(" ")
            json = "".join(each["record"]["S"] for each in parts).encode()
            keys = [{key: each[key] for key in KEYS} for each in parts]
            letter = Letter(Record(NO_STAMP, "", number, event_id, json), parts[0], keys)
            is_whole = (parts[0]["version"], parts[0]["parts"]) == (
                {"N": "1"},
                {"N": str(len(parts))},
            )
            letter.shown()
        except KeyError, ValueError:
            continue
        if is_whole:
            yield letter
