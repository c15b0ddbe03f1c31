"""Tables with contributor insights, and traffic for their histories, without a server."""

from __future__ import annotations

from stator_core.features.monitoring.insights.history import History
from stator_core.features.monitoring.insights.key_counter import KeyCounter, Subject, subjects_of
from stator_core.model.keys import keys
from stator_core.model.tables.table import ALL_KEYS, Insight, Table
from support.table_bodies import active, index, ranged_body

MINUTE = 1_700_000_040  # the beginning of one


def switched_on(table: Table, mode: str = ALL_KEYS) -> Table:
    parts = (table, *table.global_indexes)
    return table.changed(insights=tuple(Insight(each.identifier, mode, 1_000) for each in parts))


MUSIC = switched_on(active(ranged_body(GlobalSecondaryIndexes=[index("by-a", "a", "b")])))
SONGS, BY_A = subjects_of(MUSIC)


def stored(pk: str, sk: str = "1") -> bytes:
    return keys.item_key(MUSIC, {"pk": {"S": pk}, "sk": {"S": sk}})


def count(history: History, at: float, *seen: tuple, subject: Subject = SONGS) -> History:
    """`seen`: a stored key, "read", "write" or "throttled", and units."""
    tally = KeyCounter(subject)
    for key, what, units in seen:
        tally.see(key, what == "write", units, what == "throttled")
    for told in tally.drain():
        history.take(told, at)
    return history
