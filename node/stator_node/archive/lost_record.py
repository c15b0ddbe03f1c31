"""Fills a keeper's record from the store, where the supervisor's own was lost.

Invariant: the record counts as lost, and so nothing is removed, until every line and every pin of
the owner has been read.
"""

from __future__ import annotations

from stator_core.archive import objects
from stator_node.archive.line_work import Shared
from stator_node.archive.record import KeptLine


async def find_again(shared: Shared) -> None:
    """Raises StoreFailed, NotRestorable, StorageFailed."""
    record, archive = shared.record, shared.archive
    for name, _ in await archive.listed(f"{objects.LINES}{record.owner}/"):
        line = objects.read_line(name, await archive.get(name))
        listed = await archive.listed(objects.bases_of(line.name))
        ends = [ended for _, ended in objects.numbers_in(each.name for each in listed)]
        found = KeptLine(
            line.name,
            line.table,
            line.days,
            began=line.earliest,
            earliest=line.earliest,
            aged=max([line.earliest, *ends]),
            ended=shared.now(),  # unless a table turns out to feed it
            whole_from=min(ends, default=0),
            based=max(ends, default=0),
            has_changed=True,
        )
        record.save_line(found)
    for name, _ in await archive.listed(f"{objects.PINS}{record.owner}/"):
        record.save_pin(objects.read_pin(name, await archive.get(name)))
    record.save_owner(record.owner)
