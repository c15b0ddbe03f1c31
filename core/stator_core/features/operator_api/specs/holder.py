"""What a pool records of the Table that holds a table, and what the operator claims for one."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from stator_core.json_types import Members
from stator_core.records import Record


@dataclass(frozen=True, slots=True)
class Holder(Record):
    """The stored record of the object that holds a table.

    The default stands for a table of which nothing is recorded.
    """

    namespace: str | None = None  # `tables/owner.py`; None: it has released its table
    name: str = ""
    uid: str = ""  # empty in a record that came from the archive
    revision: int = 0  # It rises with each spec, and unlike a generation it never goes back.
    digest: str = ""  # of the object's spec
    table_id: str = ""  # empty until the table has been created
    withheld: Sequence[str] = ()  # see `losses.py`
    deleted_at: float | None = None  # when the table's deletion was asked for
    is_final: bool = False  # That deletion is no part of a rename, and the object goes with it.
    global_table: str = ""  # UID/GENERATION of the last spec of the table's GlobalTable
    deletes: int = 0  # what may go with the object: 0 nothing, 1 the table, 2 its backups too

    def deletes_with(self, name: str) -> int:
        """Return what may go with the object of this name, which is nothing if it was replaced."""
        return self.deletes if name == self.name else 0


@dataclass(frozen=True, slots=True)
class TableSpec(Record):
    """An object's spec. `body` is what `desired_table.parse` takes, or None if it is unknown."""

    uid: str
    generation: int
    body: Members | None
    deleting: bool = False  # The table's deletion has been judged, and is not tried again.
    edits: dict[str, int] = field(default_factory=dict)  # see `edits.py`


class Origin(StrEnum):
    """Where a spec comes from, which decides what it may destroy."""

    UNKNOWN = "unknown"  # It may be an old copy, and destroys nothing.
    OUTDATED = "outdated"  # It is an old copy, so it weakens no safeguard either.
    EDITED = "edited"  # from the recorded spec. Only what is withheld already stays so.
    MIRRORED = "mirrored"  # The operator has made it from the table, and nobody has touched it.
    CONFIRMED = "confirmed"  # A person has accepted its losses.


@dataclass(frozen=True, slots=True)
class Claim:
    """What the operator claims for a spec."""

    namespace: str
    name: str
    revision: int
    digest: str
    table_id: str  # of the table that the operator saw. Only an empty one allows a creation.
    origin: Origin
    deletes: int = 0  # as in `Holder`
    mirrored: dict[str, str] = field(default_factory=dict)  # digests of what the operator wrote
