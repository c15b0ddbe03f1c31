"""What is known of deleted tables: their last descriptions, for as long as their streams last.

A catalog and a gateway's view both have them as `deleted`, by identifier. Their names are free, so
several may share one with a living table. Invariant: a stream keeps its policy to its end.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.tables.former import former_of_stream, former_tables, table_of_stream
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table


def holder_of_policy(deleted: Iterable[Table], name: str, stream_label: str) -> Table | None:
    """Return the table that has a policy for this stream, and was deleted under this name."""
    guarded = (each for each in deleted if each.policy_of(stream_label))
    return next((it for it in guarded if table_of_stream(it, stream_label).name == name), None)


def owner_of_stream(
    living: Table | None, deleted: Iterable[Table], name: str, stream_label: str
) -> str | None:
    """Return the owner of the table that has had this stream, or None if no table can have had it.

    Tables had the name one after another, so it is the first whose last label is not below this
    one. But a table that was undeleted twice remembers its earlier times as one, and another may
    lie between them. Unless both have one owner, the stream is then no team's.
    """
    by_last_label, possible = {}, set()
    for table in (*deleted, living):
        if table is not None:
            former = former_of_stream(table, stream_label)
            then = former or table
            if then.name == name and (then.latest_stream_label or "") >= stream_label:
                by_last_label[then.latest_stream_label or ""] = table.owner or POOL
                if former is not None and table.undeletions > len(former_tables(table)):
                    possible.add(table.owner or POOL)
    if not by_last_label:
        return None
    owner = by_last_label[min(by_last_label)]
    return owner if possible <= {owner} else POOL


def names_with_policies(living: Iterable[Table], deleted: Iterable[Table]) -> set[str]:
    """Return the names under which a request may meet a resource policy."""
    of_streams = {it.name for it in deleted for policy in it.policies if policy.stream_label}
    return of_streams | {each.name for each in living if each.policies}


def have_expired(feeds: Sequence[Shards], horizon: int) -> bool:
    """Return whether these partitions' shards have all ended by `horizon`. None proves nothing."""
    ends = (shard.end for shards in feeds for shard in shards)
    return bool(feeds) and all(end is not None and end <= horizon for end in ends)
