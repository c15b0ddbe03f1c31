"""How the mapping of a `Trigger` object passes from one stream or table to the next.

In: the mapping, what is reported of it, and the table that now has its table's name. Out: the
mapping that replaces it, if any. Invariants: streams are sent in their order, and each from its
start; a mapping gives way only when it has sent all, or its records have expired; what is not
reported is not taken for absent.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from stator_core.features.triggers import mappings
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import Trigger
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.arn import stream_arn
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.table import Table

REPORTED_SECONDS: Final = 5.0  # So long after a stream's end, its last records are reported.


def successor(
    old: Trigger,
    progress: Progress | None,
    table: Table,
    labels: Collection[str],
    uuid_of: Callable[[str, str], str],
    now: float,
) -> Trigger | None:
    """Return the mapping that takes the place of `old` now, or None while that stays.

    `progress` is None unless all partitions have reported on `old`. `labels` are those of the
    shards that the table's partitions have reported. `uuid_of` takes a TableId and a label.
    """
    label = _next_stream(old, table, labels)
    if label is None or not _is_done(old, progress, now):
        return None
    stream = stream_arn(table.arn, label)
    # Unlike a client's new mapping, a successor also takes a stream that has been disabled.
    if mappings.why_refused(table, stream, has_items=old.feed.has_items, is_disabled=False):
        return None
    return mappings.at_start_of_stream(old, table, label, uuid_of(table.table_id, label), now)


def _next_stream(old: Trigger, table: Table, labels: Collection[str]) -> str | None:
    """Return the label of the table's first stream after the mapping's. It may have ended too."""
    latest = table.latest_stream_label
    # Another table's labels need not be later, because a clock can go back.
    sent = (old.feed.stream_label or "") if table.table_id == old.table_id else ""
    if latest == sent or latest not in labels:  # Reports that lack it may lack earlier ones too.
        return None
    later = (it for it in labels if it > sent or it == latest)
    return min((it for it in later if not former_of_stream(table, it)), default=None)


def _is_done(old: Trigger, progress: Progress | None, now: float) -> bool:
    """Return whether a mapping's stream has ended, and nothing of it is left to send."""
    if old.ended is None or now - old.ended < REPORTED_SECONDS:
        return False
    if now - old.ended >= STREAM_RETENTION_SECONDS:
        return True
    # Without any lag, it may still wait for its key.
    return not (
        progress is None or progress.lag_seconds or progress.problem or progress.sends_items
    )
