"""Each stream keeps the name that its table had, however often that is undeleted."""

from stator_core.model.tables.deleted import may_be_renamed, table_undeleted
from stator_core.model.tables.deletion import FORMER_TABLES_MAX
from stator_core.model.tables.description import TableStatistics, description
from stator_core.model.tables.former import former_tables, has_had_arn, table_of_stream
from support.access.kept_tables import LABEL, STREAMED, kept
from support.table_bodies import NOW


def test_streams_keep_their_arns_while_the_clock_goes_back_and_the_record_stays_small():
    table, arns = STREAMED, {LABEL: STREAMED.arn}
    for number in range(100):
        name = f"name-{number // 3}" if may_be_renamed(kept(table), NOW) else table.name
        table = table_undeleted(kept(table), name, str(number), NOW - number)
        assert table.latest_stream_label > max(arns)
        arns[table.latest_stream_label] = table.arn

    assert {label: table_of_stream(table, label).arn for label in arns} == arns
    assert all(
        has_had_arn(table, arn) and not has_had_arn(table, f"{arn}x") for arn in arns.values()
    )
    assert len(former_tables(table)) == FORMER_TABLES_MAX
    assert may_be_renamed(kept(table), NOW + 2 * 86_400)


def test_a_disabled_stream_is_described_by_its_old_arn_and_limits_no_renaming():
    table = STREAMED.changed(stream=None)
    for number in range(40):
        table = table_undeleted(kept(table), f"name-{number}", str(number), NOW)

    assert [each.name for each in former_tables(table)] == ["Music", "name-38"]
    shown = description(table, TableStatistics())
    assert shown["LatestStreamArn"] == f"{STREAMED.arn}/stream/{LABEL}"
