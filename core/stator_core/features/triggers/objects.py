"""The triggers of a `Trigger` object: one for each table that has had the object's table name.

Each is bound to a TableId, and follows that table's feed through all of its streams. Invariants: a
table's trigger is made without regard to earlier ones, so no table's changes depend on their
progress; only an object's first trigger sends, so its calls stay in order; a team's trigger sends
nothing of a table that has another owner.

A trigger reads shards, because a shard's parent is what orders an item's changes across a split. It
is not a mapping for each stream, because no stream has the changes in between. A new table's
trigger takes all its streams from their start. Until it exists, only those streams keep the
changes, and a partition that was split off without a stream does not wait for its parent.

A trigger ends when its table is deleted, and sends the rest. It is removed once a later one waits
and every partition has passed its last shard's end, or its records have expired. An undeletion
makes a new TableId on the same feed, and fixes the last label that the old trigger gets. If a table
replaces another, as after a recovery, its mappings move to it disabled, because it may lack changes
that were sent. An object's stays so until its spec changes (`Trigger.paused_for`).

A table that comes and goes between two looks of the operator gets no trigger.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from stator_core.features.triggers import mappings
from stator_core.features.triggers.trigger import Trigger
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.tables.description import moment_of, stream_label
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.table import AFTER_ALL_LABELS, Table


def by_owner(triggers: Iterable[Trigger]) -> dict[str, list[Trigger]]:
    """Return each object's triggers, the oldest first."""
    found: dict[str, list[Trigger]] = {}
    for trigger in sorted(triggers, key=lambda trigger: trigger.number):
        if trigger.owner:
            found.setdefault(trigger.owner, []).append(trigger)
    return found


def first(mapping: Trigger, owner: str, place: str) -> Trigger:
    """Return an object's first trigger, which begins as this new mapping would."""
    feed = replace(mapping.feed, last_label=AFTER_ALL_LABELS)
    return replace(mapping, feed=feed, function=owner, owner=owner, place=place)


def is_withheld(table: Table, team: str | None) -> bool:
    """Return whether a team's trigger must send nothing more of its table, which may be deleted."""
    return team is not None and table.owner not in (None, team)


def follows(trigger: Trigger, table: Table) -> bool:
    """Return whether the trigger gets all of this table's coming changes."""
    return trigger.feed.follows_feed and trigger.table_id == table.table_id


def following(
    last: Trigger, table: Table, uuid_of: Callable[[str, str], str], now: float
) -> Trigger | None:
    """Return a trigger with the settings of `last`, for all of the table's streams that it lacks.

    Returns None if there are none, or the table takes no trigger yet. `uuid_of` takes a TableId and
    the trigger's first label.
    """
    label, latest = _first_label(last, table), table.latest_stream_label
    if follows(last, table) or latest is None or latest < label:
        return None
    if mappings.why_refused(table, "", has_items=last.feed.has_items, is_disabled=False):
        return None
    feed = replace(
        last.feed,
        uuid=uuid_of(table.table_id, label),
        stream_label=label,
        last_label=AFTER_ALL_LABELS,
        start=horizon_at(int(now * 1000)),
    )
    new = replace(last, feed=feed, table_id=table.table_id, number=last.number + 1)
    return mappings.with_latest_stream(replace(new, modified=now, ended=None), table)


def moved(trigger: Trigger, table: Table, now: float) -> Trigger:
    """Return the trigger for the table that has replaced its own. It waits for an edit."""
    label, start = _first_label(trigger, table), horizon_at(int(now * 1000))
    feed = replace(trigger.feed, stream_label=label, last_label=AFTER_ALL_LABELS, start=start)
    paused = replace(trigger, feed=feed, table_id=table.table_id, is_enabled=False, paused_for="")
    return mappings.with_latest_stream(replace(paused, modified=now, ended=None), table)


def paused_for(stored: Sequence[Trigger], spec: str, *, has_lost_them: bool) -> str | None:
    """Return `Trigger.paused_for` for an object with these triggers, whose spec has this digest.

    `has_lost_them`: it has had some, and its table has replaced another.
    """
    is_paused = stored[-1].paused_for in ("", spec) if stored else has_lost_them
    return spec if is_paused else None


def _first_label(last: Trigger, table: Table) -> str:
    """Return the least label after the stream of `last`, and after those before an undeletion.

    It is never empty, which is the label of a former table that had no stream.
    """
    labels = [former.latest_stream_label for former in former_tables(table)]
    if last.table_id == table.table_id:
        labels.append(last.feed.stream_label or "")
    latest = max(labels, default="")
    return stream_label(moment_of(latest) + 0.001 if latest else 0.0)
