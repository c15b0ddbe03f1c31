"""Makes a table file of a list, for the tests of staging."""

from collections.abc import Sequence

from stator_node.engine.storage.staged_files.staging import Place, TableFile
from stator_node.engine.storage.worker.range_walks import SLICE_ENTRIES, Step, Steps
from stator_node.interfaces import Family


def write_table_file(
    place: Place, name: str, family: Family, entries: Sequence[tuple[bytes, bytes]]
) -> Steps[TableFile | None]:
    """A portion for `Walker.compute`, or a part of one. The entries are in key order."""
    writer = place.table_writer(name, family)
    for at in range(0, len(entries), SLICE_ENTRIES):
        writer.add(list(entries[at : at + SLICE_ENTRIES]))
        yield Step(SLICE_ENTRIES)
    return writer.finish()
