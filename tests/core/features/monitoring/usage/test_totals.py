"""Samples are shown under CloudWatch's names, as Prometheus' users spell them."""

from __future__ import annotations

from stator_core.features.monitoring.usage.by_table import OTHER, TABLES_MAX
from stator_core.features.monitoring.usage.totals import LEVEL_SECONDS, Totals
from stator_core.model.samples import Point, events, of_table, series, value
from support.monitoring.metrics_page import MetricsPage

TABLES = {"Music"}
READS = "aws_dynamodb_consumed_read_capacity_units_total"


def test_amounts_add_up_by_their_dimensions():
    totals = Totals()
    for units in (0.5, 2):
        table = of_table("ConsumedReadCapacityUnits", "Music"), value(units)
        index = of_table("ConsumedReadCapacityUnits", "Music", "ByYear"), value(1)
        totals.take([table, index, (series("UserErrors"), events(3))], TABLES, 0)

    told = MetricsPage(totals.families(TABLES, 0))

    assert told.of(READS, table_name="Music", global_secondary_index_name="") == 2.5
    assert told.of(READS, table_name="Music", global_secondary_index_name="ByYear") == 2
    assert told.of("aws_dynamodb_user_errors_total") == 6


def test_what_cloudwatch_does_not_have_is_not_shown_under_its_name():
    totals = Totals()

    totals.take([(series("StatorMeasuredSeconds"), value(5))], TABLES, 0)

    assert list(totals.families(TABLES, 0)) == []


def test_latency_is_a_histogram_of_milliseconds():
    totals, name = Totals(), "aws_dynamodb_successful_request_latency"
    latency = series("SuccessfulRequestLatency", TableName="Music", Operation="GetItem")
    totals.take([(latency, Point(2, 0.3, 0.1, 0.2, (1, 1, *[0] * 15)))] * 2, TABLES, 0)

    told = MetricsPage(totals.families(TABLES, 0))

    assert [told.of(f"{name}_bucket", le=le) for le in ("0.1", "0.25", "+Inf")] == [2, 4, 4]
    assert told.of(f"{name}_sum", operation="GetItem") == 0.6


def test_a_level_is_its_last_value_until_nobody_tells_it():
    totals, name = Totals(), "aws_dynamodb_provisioned_read_capacity_units_average"
    for units in (5, 7):
        totals.take([(of_table("ProvisionedReadCapacityUnits", "Music"), value(units))], TABLES, 0)

    assert MetricsPage(totals.families(TABLES, LEVEL_SECONDS)).of(name) == 7
    assert MetricsPage(totals.families(TABLES, LEVEL_SECONDS + 1)).of(name) is None


def test_a_deleted_table_goes_and_late_deltas_do_not_bring_it_back():
    totals, sample = Totals(), (of_table("ConsumedReadCapacityUnits", "Music"), value(1))
    totals.take([sample], TABLES, 0)
    assert list(totals.families(set(), 0)) == []

    totals.take([sample], set(), 0)

    assert list(totals.families(TABLES, 0)) == []


def test_ten_thousand_tables_make_few_series_and_the_same_sum():
    totals, tables = Totals(), {f"t{number}" for number in range(10_000)}
    for metric in ("ConsumedReadCapacityUnits", "ProvisionedReadCapacityUnits"):
        totals.take([(of_table(metric, each, f"i-{each}"), value(1)) for each in tables], tables, 0)

    told = MetricsPage(totals.families(tables, 0))

    assert len(told.samples) == 2 * TABLES_MAX + 1
    assert (told.of(READS), told.of(READS, table_name=OTHER)) == (10_000, 10_000 - TABLES_MAX)
