"""What a feature offers to the archive, so that a restore of the whole pool brings it back."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from stator_core.model.tables.table import Table

ByName = Mapping[str, dict[str, Any]]  # JSON


@dataclass(frozen=True, slots=True)
class ArchivedRecords:
    """One kind of records. Its name in `ControlRole.archived`, and its JSON, are stored.

    `offer` is called every second, and a new answer is written to the object store: it leaves out
    what changes by itself. `restore` adds those whose names are free, durably and with effect at
    once, before the first table serves. It is safe to do twice, and raises StorageFailed.
    """

    offer: Callable[[], ByName]
    restore: Callable[[ByName], None]
    count: Callable[[ByName], Mapping[str, int]]  # for people: by a plural noun
    # Why this pool cannot take these records, with the remedy. An archive may have none.
    obstacle: Callable[[ByName], str | None] = lambda _: None
    # A table that is about to be restored, with what only these records say of it.
    completed: Callable[[ByName, Table], Table] = lambda _records, table: table
    is_secret: bool = False  # the pool key seals them
    # The text of each policy, after the name of its record.
    policies: Callable[[ByName], Iterable[tuple[str, str]]] = lambda _: ()
    # The records, with the text of each policy passed through a function.
    with_policies: Callable[[ByName, Callable[[str], str]], ByName] = lambda records, _: records
    # Set for records that grant access. It takes those of the instant and later ones, and returns
    # the first without what the later have taken away.
    with_revocations: Callable[[ByName, ByName], ByName] | None = None
    # Set for those too: the keys of the tables' tags on which access may depend, or `ANY_TAG`.
    tags_read: Callable[[ByName], set[str]] | None = None
    # Set for records that guard items, which are then restored no later than these are known.
    # It takes a function to call at each change.
    watch: Callable[[Callable[[], None]], None] | None = None
    # Awaited before the restore ends, for records that wait until their tables are ACTIVE.
    finish: Callable[[], Awaitable[None]] | None = None
