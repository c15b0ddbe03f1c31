"""Decides whether a replica may delete expired items, and which setting was in force at a time.

    expired_by   a fact of the agreement: the `History`, once the setting has changed

An expiry is replicated like any other deletion, so a single replica with an outdated setting would
delete items in every Region. Only an ACTIVE replica applies the settings of other Regions.

A replica deletes only what was already due when all its peers last confirmed that they knew no
later setting. They can undo a wrong expiry only if they have the item, and they may not have it.

Waiting only until an item's write is delivered would not do, because a leader cannot tell that of a
third Region's write. An item that a fast clock wrote waits for that time, unless it is over a day
ahead. A gateway may confirm the old setting until it has heard of a change.

A peer accepts an expiry if the item was due by the setting of that time, or by the latest one. It
keeps an item that expired before the changes that it remembers, and a merge judges alike. If time
to live was ever switched off, a replica leaves only after it has received the others' pending
changes and sent such items back. If a Region is given up meanwhile, the others first compare their
items with the leaving one, which hands on that Region's expiries.
"""

from __future__ import annotations

from typing import Any, Final

from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.table import Table, TimeToLive

SETTING: Final = "expires_by:"  # the name of the agreement's fact
_HISTORY: Final = "expired_by"
CHANGES_KEPT: Final = 16

# The last changes, oldest first: each with its epoch millisecond, and its attribute or "" for off.
History = tuple[tuple[int, str], ...]


def may_expire(table: Table) -> bool:
    """Return whether time to live is on and, in a replica, is what the Regions have agreed on."""
    if table.expires_by is None:
        return False
    agreement = Agreement.of(table)
    return agreement is None or (
        agreement.me.state is State.ACTIVE and agreement.get(SETTING) == table.expires_by
    )


def is_written_since(written: float, confirmed_at: float, now: float) -> bool:
    """Return whether an item was written after `confirmed_at`.

    A time over a day ahead does not count: it comes from a wrong clock, and must not keep its item
    for years.
    """
    return confirmed_at < written < now + DAY_SECONDS


def setting_version(table: Table) -> int:
    """Return when the agreed setting last changed, in epoch milliseconds, or 0 if it never has."""
    agreement = Agreement.of(table)
    return agreement.version(SETTING) if agreement else 0


def read_history(encoded: Any) -> History:
    """Read the history of a time to live from JSON. Raises ValueError or TypeError."""
    history = tuple((since, attribute) for since, attribute in encoded)
    if any(list(map(type, each)) != [int, str] for each in history):
        raise ValueError("a change of time to live cannot be read")
    return history


def history_of(agreement: Agreement, also: History = ()) -> History:
    """Return the changes that this agreement knows, together with those of `also`."""
    changes = {*read_history(agreement.get(_HISTORY) or ()), *also}
    if since := agreement.version(SETTING):
        changes.add((since, agreement.get(SETTING) or ""))
    return tuple(sorted(changes)[-CHANGES_KEPT:])


def note_history(before: Agreement, after: Agreement, now: float) -> None:
    """Keep the changes of both, because a merge keeps only the later of two Regions' facts."""
    if len(history := history_of(after, history_of(before))) > 1:
        after.put(_HISTORY, [list(each) for each in history], now)


def has_changed(agreement: Agreement) -> bool:
    """Return whether a setting has ended, so that a Region may have expired items by it."""
    history = history_of(agreement)
    return len(history) > 1 or any(not attribute for _, attribute in history)


def attribute_at(history: History, millisecond: int) -> str:
    """Return the attribute in force. Before the first known change, time to live counts as off."""
    return next((attribute for since, attribute in reversed(history) if since <= millisecond), "")


def without_outdated(table: Table, agreement: Agreement, now: float) -> Table:
    """Disable an outdated time to live of a replica that is about to become a plain table."""
    if table.expires_by is None or table.expires_by == agreement.get(SETTING):
        return table
    return table.changed(time_to_live=TimeToLive(table.expires_by, "DISABLED", now))
