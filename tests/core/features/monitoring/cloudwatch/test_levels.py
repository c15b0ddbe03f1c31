"""The metrics that follow from the catalog."""

from stator_core.features.monitoring.cloudwatch.levels import TABLES_AT_ONCE, Levels
from stator_core.model.tables.table import Throughput
from support.table_bodies import active, create_body, index, ranged_body


def units(read, write):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


INDEXES = [index("by-a", "a", **units(4_000, 1)), index("by-b", "b", **units(2_000, 1))]
MUSIC = active(
    ranged_body(BillingMode="PROVISIONED", GlobalSecondaryIndexes=INDEXES, **units(2_000, 798))
)
CAPPED = active(create_body(TableName="Capped", OnDemandThroughput={"MaxReadRequestUnits": 7}))


def told(levels, now, *tables):
    samples = levels.due({table.name: table for table in tables}, now)
    return {" ".join([it.metric, *dict(it.dimensions).values()]): of.total for it, of in samples}


def test_tables_indexes_and_the_account_have_their_levels():
    assert told(Levels(), 0, MUSIC, CAPPED) == {
        "ProvisionedReadCapacityUnits Music": 2_000,
        "ProvisionedWriteCapacityUnits Music": 798,
        "ProvisionedReadCapacityUnits by-a Music": 4_000,
        "ProvisionedWriteCapacityUnits by-a Music": 1,
        "ProvisionedReadCapacityUnits by-b Music": 2_000,
        "ProvisionedWriteCapacityUnits by-b Music": 1,
        "OnDemandMaxReadRequestUnits Capped": 7,
        "AccountMaxReads": 80_000,
        "AccountMaxWrites": 80_000,
        "AccountMaxTableLevelReads": 40_000,
        "AccountMaxTableLevelWrites": 40_000,
        "AccountProvisionedReadCapacityUtilization": 10,
        "AccountProvisionedWriteCapacityUtilization": 1,
        "MaxProvisionedTableReadCapacityUtilization": 10,
        "MaxProvisionedTableWriteCapacityUtilization": 1.995,
    }


def test_a_level_is_reported_once_in_five_minutes_and_when_it_changes():
    levels, raised = Levels(), MUSIC.changed(throughput=Throughput(3_000, 798))
    first = told(levels, 0, MUSIC)

    assert told(levels, 5, MUSIC) == told(levels, 6, MUSIC.changed(status="UPDATING")) == {}
    changed = told(levels, 299, raised)
    assert [name for name in changed if "Music" in name] == ["ProvisionedReadCapacityUnits Music"]
    assert told(levels, 300, MUSIC) == first
    assert told(levels, 600) == {}


def test_many_tables_are_reported_in_several_rounds():
    levels, tables = Levels(), [CAPPED.changed(name=f"t{n}") for n in range(TABLES_AT_ONCE + 3)]

    rounds = [told(levels, now, *tables) for now in (0, 5, 10)]

    assert [sum("OnDemand" in name for name in it) for it in rounds] == [TABLES_AT_ONCE, 3, 0]
