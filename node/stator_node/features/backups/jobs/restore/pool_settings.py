"""Opens the settings of a pool's instant, and lays the revocations that came later over them.

The newest policies alone would not do, because a Deny may have been lifted once the items that it
guarded were gone. The control store is not copied whole, because its identifiers, jobs and
placement mean nothing in another pool.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from typing import NamedTuple

from stator_core.features.backups.archive import restored_settings
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.pool_plan import TablePlan, some
from stator_core.model.policies.moved_tables import with_new_streams
from stator_core.model.policies.resource_tags import ANY_TAG
from stator_core.model.tables.arn import region_of, stream_arn, table_arn
from stator_core.model.tables.table import Table
from stator_node.engine.storage.pool_key import PoolKeyRefused
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs.restore.pool_sources import History
from stator_node.roles.archived_records import ByName


class Settings(NamedTuple):
    """What a restore makes: the tables of `record`, and the records `opened`, by kind."""

    record: PoolRecord
    opened: dict[str, ByName]
    warnings: list[str]


async def settings_of(
    history: History, plans: Sequence[TablePlan], records: ControlRecords
) -> Settings:
    """Raises PoolKeyRefused."""
    # On the loop, a large account would cost a slow supervisor its lease.
    return await asyncio.to_thread(_settings_of, history, plans, records)


def _settings_of(history: History, plans: Sequence[TablePlan], records: ControlRecords) -> Settings:
    record, warnings = history.record, list(history.warnings)
    opened: dict[str, ByName] = {}
    latest: dict[str, list[ByName]] = {}
    for name, part in record.parts.items():
        if name not in records.kinds:
            warnings.append(f"Not restored: {name}, which this version does not know.")
            continue
        newest = history.newest if records.kinds[name].with_revocations else ()
        now = [records.opened(name, it.parts[name]) if name in it.parts else {} for it in newest]
        if (then := records.opened(name, part)) is None or None in now:
            warnings.append(f"Not restored: {name}, whose pool key is declared lost.")
        else:
            opened[name], latest[name] = then, [each or {} for each in now]
    warnings += _revoke(opened, latest, records)
    warnings += _follow_streams(opened, record.tables, records)
    tables = {each.name: each for each in record.tables}
    warnings += _fit_tables(tables, plans, history, _tags_read(history, records))
    return Settings(replace(record, tables=tuple(tables.values())), opened, warnings)


def policies(
    tables: Iterable[Table], opened: Mapping[str, ByName], records: ControlRecords
) -> Iterator[tuple[str, str]]:
    """Yield the text of each policy, after the name of what has it."""
    yield from ((f"table {it.name}", each.document) for it in tables for each in it.policies)
    for kind, its in opened.items():
        yield from records.kinds[kind].policies(its)


def _revoke(
    opened: dict[str, ByName], latest: dict[str, list[ByName]], records: ControlRecords
) -> list[str]:
    changed: list[str] = []
    for kind, then in opened.items():
        if revoke := records.kinds[kind].with_revocations:
            opened[kind] = reduce(revoke, latest[kind], then)
            changed += (name for name in then if then[name] != opened[kind].get(name))
    text = f"These were deleted or restricted after that time, and stay so: {some(changed)}."
    return [text] if changed else []


def _follow_streams(
    opened: dict[str, ByName], tables: Iterable[Table], records: ControlRecords
) -> list[str]:
    successors = {
        stream_arn(each.arn, label): table_arn(
            records.region or region_of(each.arn), records.account, each.name
        )
        for each in tables
        if each.stream_view and (label := each.latest_stream_label)
    }
    follow = partial(with_new_streams, successors=successors)
    changed: list[str] = []
    for kind, before in opened.items():
        opened[kind] = records.kinds[kind].with_policies(before, follow)
        changed += (name for name in before if before[name] != opened[kind][name])
    text = (
        f"Streams get new ARNs. The policies of {some(changed)} withheld an old one, so they now "
        "withhold all streams of its table."
    )
    return [text] if changed else []


def _tags_read(history: History, records: ControlRecords) -> set[str]:
    """Return the tags of tables on which access may have depended, at the instant or last."""
    read = set() if history.is_whole else {ANY_TAG}
    for record in (history.record, *history.newest):
        for name, kind in records.kinds.items():
            if kind.tags_read and name in record.parts:
                opened = None
                with suppress(PoolKeyRefused):  # A restore needs no key that only later ones have.
                    opened = records.opened(name, record.parts[name])
                read |= {ANY_TAG} if opened is None else kind.tags_read(opened)
    return read


def _fit_tables(
    tables: dict[str, Table], plans: Sequence[TablePlan], history: History, tags_read: set[str]
) -> Iterator[str]:
    narrowed, closed, unexpiring = [], list[str](), []
    planned = {each.name: each for each in plans}
    for name, table in tables.items():
        known = history.descriptions[name]
        fitted = restored_settings.with_revocations(table, known)
        if fitted != table:
            narrowed.append(name)
        tables[name] = restored_settings.closed_if_retagged(fitted, known, tags_read)
        labels = [it.stream_label for it in tables[name].policies if it not in fitted.policies]
        closed += (f"the stream of {name}" if label else name for label in labels)
        if name in planned and restored_settings.has_foreign_expiry(table, planned[name], known):
            tables[name] = tables[name].changed(time_to_live=None)
            unexpiring.append(name)
    if narrowed:
        yield (
            f"The policies of {some(narrowed)} withhold what they withheld later, or at the time "
            "of the items."
        )
    if closed:
        yield (
            f"Closed by a Deny: {some(closed)}. Tags that a policy may read were different later, "
            "or at the time of the items. To reopen one, an administrator checks its tags, and "
            "removes the last statement of its resource policy. If that is the only one, or denies "
            "administrators too, use DeleteResourcePolicy, and put the other statements again."
        )
    if unexpiring:
        yield f"Time to live is off in {some(unexpiring)}: the items are of a time without it."
