"""Where records for Lambda and Kinesis differ from those of GetRecords."""

import itertools

import orjson
import pytest

from stator_core.clock import stamp_at
from stator_core.features.triggers.records import KinesisRecords, StreamRecords
from stator_core.features.triggers.trigger import Settings
from stator_core.model.feeds.stream_shards import Shard
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_core.model.keys import keys
from support.engine.scripted_links import music

TABLE = music()
KEY = {each.name: {each.type: "1"} for each in TABLE.key_attributes}
ITEM = KEY | {"b": {"L": [{"B": "EgIIew=="}, {"BS": ["EgIIew=="]}]}}
FLAGS = ChangeFlag.EXISTED | ChangeFlag.BY_SERVICE
EXPIRY = Change(stamp_at(5_123) + 7, FLAGS, keys.item_key(TABLE, KEY), orjson.dumps(ITEM), b"")
SERVICE = {"type": "Service", "principalId": "dynamodb.amazonaws.com"}


def test_lambda_gets_an_expiry_with_small_initials_and_only_of_its_own_shards():
    shards = Shard("a", "old", "OLD_IMAGE", None, 0, 3), Shard("b", "L", "OLD_IMAGE", None, 9)
    records = StreamRecords(TABLE, shards, Settings())
    shown = orjson.loads(records.of_change(EXPIRY).json)

    assert (shown["userIdentity"], shown["eventSourceARN"]) == (SERVICE, f"{TABLE.arn}/stream/L")
    assert (shown["eventName"], shown["dynamodb"]["OldImage"]) == ("REMOVE", ITEM)
    assert records.is_shown(EXPIRY) and not records.is_shown(EXPIRY._replace(stamp=3))
    assert not records.is_shown(EXPIRY._replace(flags=ChangeFlag.SILENT))


@pytest.mark.parametrize("view", ["KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES"])
def test_a_record_has_the_same_bytes_with_a_filter_and_without(view):
    shards = Shard("a", "L", view, None, 0, 9), Shard("b", "L", view, "a", 9)
    plain = StreamRecords(TABLE, shards, Settings())
    matching = Settings(patterns=('{"eventSource": ["aws:dynamodb"]}',))
    filtered = StreamRecords(TABLE, shards, matching)
    odd = {'%b "é': {"M": {"n": {"N": "-1.5"}, "s": {"SS": ["%d\n", "ü"]}}}}
    items = (
        ITEM,
        ITEM | odd,
        ITEM | {"b": {"S": "ü"}},
        ITEM | {"set": {"NS": ["1", "2", "10", "30"]}},
    )
    images = [b"", *map(orjson.dumps, items)]
    others = 0, ChangeFlag.ARRIVED, ChangeFlag.BY_SERVICE

    for before, after, other, stamp in itertools.product(images, images, others, (3, EXPIRY.stamp)):
        flags = ChangeFlag(
            ChangeFlag.EXISTED * bool(before) | ChangeFlag.EXISTS * bool(after) | other
        )
        change = Change(stamp, flags, EXPIRY.item_key, before, after)
        assert plain.of_change(change) == filtered.of_change(change)


def test_kinesis_gets_finer_times_and_binary_values_in_base64_twice():
    plain, fine = (
        orjson.loads(KinesisRecords(TABLE, 1, Settings(has_microseconds=it)).of_change(EXPIRY).json)
        for it in (False, True)
    )

    twice = {"L": [{"B": "RWdJSWV3PT0="}, {"BS": ["RWdJSWV3PT0="]}]}
    assert plain["dynamodb"].pop("SizeBytes") and plain["userIdentity"] == SERVICE
    assert plain["dynamodb"] == {
        "ApproximateCreationDateTime": 5_123,
        "Keys": KEY,
        "OldImage": KEY | {"b": twice},
    }
    assert fine["dynamodb"]["ApproximateCreationDateTime"] == 5_123_007
    assert fine["dynamodb"]["ApproximateCreationDateTimePrecision"] == "MICROSECOND"


def test_a_lean_record_lacks_only_the_old_image_and_the_size_and_each_tells_a_removal():
    shards = (Shard("a", "L", "NEW_AND_OLD_IMAGES", None, 0),)
    whole, lean = (StreamRecords(TABLE, shards, Settings(), is_lean=it) for it in (False, True))
    image = orjson.dumps(ITEM | {"n": {"N": "1"}})
    change = EXPIRY._replace(flags=ChangeFlag.EXISTED | ChangeFlag.EXISTS, after=image)

    expected = orjson.loads(whole.of_change(change).json)
    del expected["dynamodb"]["OldImage"], expected["dynamodb"]["SizeBytes"]

    assert orjson.loads(lean.of_change(change).json) == expected
    changes = change, EXPIRY, EXPIRY._replace(flags=ChangeFlag.EXISTED)
    assert [lean.of_change(each).is_removal for each in changes] == [False, True, True]


def test_an_existing_item_has_the_same_bytes_with_a_filter_and_the_stamp_that_is_asked_for():
    shards, key = (Shard("a", "L", "NEW_IMAGE", None, 0),), EXPIRY.item_key
    matching = Settings(patterns=('{"eventName": ["INSERT"]}',))
    plain, filtered = (StreamRecords(TABLE, shards, it) for it in (Settings(), matching))
    stored = item_format.encode(key, orjson.dumps(ITEM), 9, timestamp=7)

    for at, end in ((None, "007"), (5, "005")):
        record = plain.of_item(key, stored, at)
        assert record == filtered.of_item(key, stored, at)
        assert (record.stamp, record.sequence_number[-3:]) == (0, end)
