"""The stored form of a trigger, and what a table's description says of it."""

from dataclasses import replace

import orjson

from stator_core import records
from stator_core.features.triggers.trigger import (
    Definition,
    Settings,
    Target,
    Trigger,
    trigger_json,
    trigger_of,
)
from stator_core.model.tables.table import TableTrigger

FEED = TableTrigger("u", "2027-01-15T08:00:00.000", 2**60, 2, True)
GOLDEN_FEED = (
    '{"uuid":"u","stream_label":"2027-01-15T08:00:00.000","start":1152921504606846976,'
    '"groups":2,"has_items":true,"last_label":null}'
)
GOLDEN = (
    f'{{"version":2,"feed":{GOLDEN_FEED},"table_name":"Music",'
    '"table_id":"i","function":"f","modified":1.5,'
    '"settings":{"batch_size":100,"batching_window_seconds":0,"retries":-1,'
    '"record_age_seconds":-1,"bisects":false,"tumbling_window_seconds":0,'
    '"reports_failures":false,"patterns":["p"],"has_microseconds":false},'
    '"is_enabled":true,"shown":{},"owner":"","ended":null,'
    '"qualifier":null,"tags":{},"limit":null,"place":"","number":0,"team":null,"paused_for":null}'
)


def test_golden_bytes():
    trigger = Trigger(FEED, "Music", "i", "f", 1.5, Settings(patterns=("p",)))

    assert trigger_of(orjson.loads(GOLDEN)) == trigger
    assert orjson.dumps(trigger_json(trigger)).decode() == GOLDEN
    assert trigger_of(orjson.loads(GOLDEN.replace(',"paused_for":null', ""))) == trigger


def test_a_definition_travels_with_its_headers_and_never_prints_them():
    definition = Definition("u", "f", Settings(), Target("http://f", limit=1), function_arn="arn")
    definition = replace(definition, on_failure=Target("http://q", "sqs", headers={"a": "secret"}))
    sent = orjson.dumps(records.to_json(definition))

    assert records.from_json(Definition, orjson.loads(sent)) == definition
    assert "secret" not in repr(definition)


def test_a_changed_trigger_keeps_the_members_that_this_code_does_not_know():
    stored = orjson.loads(GOLDEN) | {"later": 1}
    stored["settings"]["later"] = 2

    changed = replace(trigger_of(stored), is_enabled=False)

    assert trigger_json(changed) == stored | {"is_enabled": False}
