"""Which backfills, restores and imports begin again after a recovery."""

from dataclasses import replace
from itertools import count

import pytest

from stator_core.engine.quorum_recovery.fills import restarted, without_survivor
from stator_core.engine.quorum_recovery.rewind import Rewind
from stator_core.model.tables.status import table_active
from stator_core.model.tables.table import Fill
from support.engine.partition_states import INDEXED

ACTIVE = table_active(INDEXED)
(INDEX,) = ACTIVE.indexes
FILLING = ACTIVE.changed(global_indexes=(replace(INDEX, status="CREATING", backfilling=True),))
TABLE, ITS_INDEX = ACTIVE.name, f"{ACTIVE.name}/{INDEX.name}"


def after(table, lost, covered=(3, 4), **more):
    rewind = Rewind(includes_records=True, lost_writes=frozenset(lost), **more)
    return restarted(table, rewind, lost, covered, count(50), has_survivor=3 in covered)


@pytest.mark.parametrize(
    "table, lost, covered, identifier",
    [
        (FILLING, {ITS_INDEX: 7.0}, (3, 4), 50),
        (FILLING, {TABLE: 7.0}, (3, 4), 50),
        (FILLING, {}, (3, 4), 4),
        (ACTIVE, {ITS_INDEX: 0.0}, (3, 4), 50),
        (ACTIVE, {}, (3,), 50),
        (ACTIVE, {ITS_INDEX: 7.0, TABLE: 7.0}, (3, 4), 4),
        (ACTIVE, {ITS_INDEX: 0.0}, (4,), 4),  # It could not be filled, nor its table deleted.
    ],
)
def test_an_index_that_may_lack_old_items_is_replaced(table, lost, covered, identifier):
    new = replace(INDEX, identifier=50, status="CREATING", backfilling=False)

    assert after(table, lost, covered).indexes == ((new,) if identifier == 50 else table.indexes)


@pytest.mark.parametrize("unconfirmed", [(), (TABLE,)])
def test_a_restored_table_keeps_its_items_and_is_protected_if_it_may_have_served(unconfirmed):
    table = ACTIVE.changed(status="CREATING", fill=Fill())

    again = after(table, {TABLE: 0.0}, unconfirmed=unconfirmed)

    assert (again.identifier, again.indexes[0].identifier, again.defers_indexes) == (3, 50, True)
    assert again.deletion_protection == bool(unconfirmed)
    assert restarted(table, Rewind(), {}, (), count(50), has_survivor=False) is table


@pytest.mark.parametrize(
    "table, covered, names",
    [
        (ACTIVE.changed(status="CREATING", fill=Fill()), (), [TABLE, ITS_INDEX]),
        (ACTIVE.changed(status="CREATING", fill=Fill()), (3, 4), []),
        (ACTIVE.changed(status="CREATING", fill=Fill(partitions=0)), (), []),
        (FILLING, (3,), [ITS_INDEX]),
        (ACTIVE, (), []),
    ],
)
def test_a_fill_that_lacks_a_partition_counts_as_lost(table, covered, names):
    assert [each.name for each in without_survivor([table], covered)] == names


@pytest.mark.parametrize("since, days", [(0.0, 0), (7.0, 35)])
def test_no_last_backup_is_taken_from_emptied_partitions(since, days):
    table = ACTIVE.changed(status="DELETING", archive_timeline="owner/a", recovery_days=35)

    assert after(table, {TABLE: since}).recovery_days == days
