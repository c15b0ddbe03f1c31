"""A trigger as 0.5.0 stored and archived it gets its fields."""

import copy

import orjson

from stator_core.features.triggers import mappings
from stator_core.features.triggers.trigger import trigger_json, trigger_of

STREAM = "arn:aws:dynamodb:us-east-1:111122223333:table/Mapped/stream/2026-12-06T04:37:42.364"
SHOWN = {"EventSourceArn": STREAM, "StartingPosition": "LATEST"}
WRITTEN = (
    '{"feed":{"uuid":"u","stream_label":"2026-12-06T04:37:42.364","start":117737512162492415,'
    '"groups":1,"has_items":false},"table_name":"Mapped","table_id":"i","function":"f",'
    '"modified":1796531862.8302352,"settings":{"batch_size":7,"batching_window_seconds":0,'
    '"retries":-1,"record_age_seconds":-1,"bisects":false,"tumbling_window_seconds":0,'
    '"reports_failures":false,"patterns":[],"has_microseconds":false},"is_enabled":false,'
    '"shown":{},"owner":"","ended":null}'
)


def test_the_members_that_hid_among_the_shown_ones_become_fields():
    hidden = {"Qualifier": "live", "Tags": {"a": "b"}, "MaximumConcurrency": 3, "Place": "s3:b"}
    stored = orjson.loads(WRITTEN) | {"shown": SHOWN | hidden}
    untouched = copy.deepcopy(stored)

    trigger = trigger_of(stored)

    assert (trigger.tags, trigger.limit, trigger.place) == ({"a": "b"}, 3, "s3:b")
    assert mappings.function_arn(trigger).endswith(":function:f:live")
    assert trigger.shown == SHOWN and stored == untouched
    assert trigger_of(trigger_json(trigger)) == trigger


def test_one_without_them_gets_the_defaults():
    trigger = trigger_of(orjson.loads(WRITTEN))

    assert (trigger.qualifier, trigger.tags, trigger.limit, trigger.place) == (None, {}, None, "")
    assert (trigger.settings.batch_size, trigger.is_enabled) == (7, False)
