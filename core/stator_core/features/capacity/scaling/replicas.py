"""Auto scaling of a global table, as facts of its Regions' agreement.

    scaling:write:INDEX       bounds and policy of the writes, which hold in every Region
    scaling:read:INDEX:KEY    those of one member's reads
    calm:INDEX:KEY            [UNITS, FEWER]: with UNITS write units, a member would do with FEWER

INDEX is empty for the table. A fact without a value says that nothing is scaled. Invariant: any
Region raises the write units, and they are lowered only to what every Region would do with.

No Region scales for all, because it may be unavailable. Each has its own seconds of the minute for
raises, so that they do not overwrite each other. After a network partition the later raise stays,
even if it is smaller.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from stator_core import records
from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import DIRECTIONS, Change, Key, Tracking
from stator_core.features.capacity.scaling.tracking import MINUTE
from stator_core.features.global_tables.membership import strong
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Table

TURN_SECONDS = 3
_TRACKING_TYPES = (str, int | float, int | None, int | None, bool | None)


def agreement_of(table: Table | None) -> Agreement | None:
    """Return the table's agreement, or None unless it is a replica that is not leaving."""
    agreement = Agreement.of(table)
    return agreement if agreement and agreement.me.state <= State.ACTIVE else None


def with_agreement(table: Table, agreement: Agreement) -> Table:
    """Store the agreement in the table. This module's facts affect no other part of it."""
    assert table.replication is not None
    return table.changed(replication=replace(table.replication, agreed=agreement.stored()))


def members_of(agreement: Agreement) -> list[Member]:
    """Return the members that hold items, including this one but not a witness."""
    witness = strong.group_of(agreement).witness if agreement.is_strong else None
    return [each for each in (agreement.me, *agreement.partners()) if each.region != witness]


def keys_of(table: Table) -> Iterator[Key]:
    for index in ("", *(each.name for each in table.global_secondary_indexes)):
        for direction in DIRECTIONS:
            yield Key(table.name, index, direction)


def is_said(agreement: Agreement, key: Key) -> bool:
    return _name(key, agreement.own) in agreement.facts


def said(agreement: Agreement, key: Key, member: str) -> Setting | None:
    """Return a member's setting in the agreement, or None if it is missing or invalid."""
    try:
        fact = agreement.get(_name(key, member))
        tracking = fact["tracking"] and records.from_json(Tracking, fact["tracking"])
        setting = Setting(fact["minimum"], fact["maximum"], tracking or None)
        if tracking and not all(
            map(isinstance, records.to_json(tracking).values(), _TRACKING_TYPES)
        ):
            return None
        setting.check(key)
    except TypeError, ValueError, LookupError, ValidationException:
        return None
    return setting if type(setting.minimum) is type(setting.maximum) is int else None


def say(agreement: Agreement, key: Key, member: str, setting: Setting | None, now: float) -> None:
    agreement.put(_name(key, member), setting and records.to_json(setting), now)


def inherited(agreement: Agreement, key: Key) -> Setting | None:
    """Return the setting that a new replica inherits: its source's at the time it was made."""
    me = agreement.me
    is_older = agreement.version(_name(key, me.source)) <= me.added
    return said(agreement, key, me.source) if me.is_made and is_older else None


def offer(agreement: Agreement, key: Key, change: Change | None, now: float) -> None:
    """Tell the others whether this Region's policy would lower the write units."""
    is_calm = change is not None and change.by_policy and change.units < change.before
    fact = [change.before, change.units] if change and is_calm else None
    agreement.put(f"calm:{key.index}:{agreement.own}", fact, now)


def agreed(agreement: Agreement, key: Key, change: Change, now: float) -> Change | None:
    """Return what becomes of a change of the write units, or None if it must wait.

    Regions raise them in turns. Of two raises at one moment the later would win, even the smaller.
    """
    shared, members = agreement.get(f"write:{key.index}") or 0, members_of(agreement)
    if shared > change.before:
        return None  # Another Region's raise is on its way.
    if not change.by_policy:
        return change
    if change.units > change.before:
        turn = sum(each.key < agreement.own for each in members)
        return change if now % MINUTE >= turn * TURN_SECONDS else None
    enough = change.units
    for member in members:
        match agreement.get(f"calm:{key.index}:{member.key}"):
            case [change.before, int(fewer)] if fewer < change.before:
                enough = max(enough, fewer)
            case _:
                return None
    return replace(change, units=enough)


def _name(key: Key, member: str) -> str:
    name = f"scaling:{key.direction}:{key.index}"
    return f"{name}:{member}" if key.direction == "read" else name
