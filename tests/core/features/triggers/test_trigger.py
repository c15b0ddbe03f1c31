"""The stored form of a trigger, and what a table's description says of it."""

from dataclasses import replace

import orjson

from stator_core.features.triggers.trigger import (
    Definition,
    Settings,
    Target,
    Trigger,
    additions_of,
    definition_json,
    definition_of,
    trigger_of,
)
from stator_core.model.tables.table import TableTrigger

FEED = TableTrigger("u", "2027-01-15T08:00:00.000", 2**60, 2, True)
GOLDEN_FEED = (
    '{"uuid":"u","stream_label":"2027-01-15T08:00:00.000","start":1152921504606846976,'
    '"groups":2,"has_items":true}'
)
GOLDEN = (
    f'{{"feed":{GOLDEN_FEED},"table_name":"Music","table_id":"i","function":"f","modified":1.5,'
    '"settings":{"batch_size":100,"batching_window_seconds":0,"retries":-1,'
    '"record_age_seconds":-1,"bisects":false,"tumbling_window_seconds":0,'
    '"reports_failures":false,"patterns":["p"],"has_microseconds":false},'
    '"is_enabled":true,"shown":{},"owner":"","ended":null}'
)


def test_version_1_is_read_and_written_as_it_was():
    trigger = Trigger(FEED, "Music", "i", "f", 1.5, Settings(patterns=("p",)))

    assert trigger_of(orjson.loads(GOLDEN)) == trigger
    assert orjson.dumps(trigger).decode() == GOLDEN


def test_a_definition_travels_with_its_headers_and_never_prints_them():
    definition = Definition("u", "f", Settings(), Target("http://f", headers={"a": "secret"}))

    assert definition_of(orjson.loads(orjson.dumps(definition))) == definition
    assert "secret" not in repr(definition)


GOLDEN_DEFINITION = (
    '{"uuid":"u","function":"f","settings":{"batch_size":100,"batching_window_seconds":0,'
    '"retries":-1,"record_age_seconds":-1,"bisects":false,"tumbling_window_seconds":0,'
    '"reports_failures":false,"patterns":[],"has_microseconds":false},"target":{"url":"http://f",'
    '"protocol":"invoke","timeout_seconds":30.0,"headers":{},"concurrency":1},"is_enabled":true,'
    '"dead_letters":"absent"}'
)


def test_a_definition_is_told_as_release_0_2_0_reads_it_and_the_rest_apart():
    old = Definition("u", "f", Settings(), Target("http://f", concurrency=1))
    new = replace(old, target=replace(old.target, limit=1), function_arn="arn", has_fed_index=True)
    new = replace(new, on_failure=Target("http://q", "sqs", headers={"key": "secret"}))
    told = orjson.loads(GOLDEN_DEFINITION)

    assert orjson.dumps(definition_json(new)).decode() == GOLDEN_DEFINITION
    assert definition_of(told) == old
    assert definition_of(told, additions_of(new, with_limit=True)) == new
