"""The progress that `stator migrate` of 0.2.0 stored is read."""

import zlib

import orjson

from stator_core.features.migration.comparison import Tally
from stator_core.features.migration.progress import SCAN, Part, Progress, decode
from stator_core.features.migration.shards import Shard

VERSION_1 = (
    b'{"source":"from","target":"into","stream":"stream","origin":"a Scan","since":100.0,'
    b'"parts":[{"items":7,"position":null,"is_done":true}],"items_expected":0,'
    b'"shards":{"a":{"parent":null,"read_until":130.0,"is_old":false,"is_skipping":true,'
    b'"has_ended":false,"sequence":"5","sequence_time":0.0}},"changes":0,"last_write_at":110.0,'
    b'"comparison":{"items":7,"changed":0,"repaired":0,"differences":0,"examples":[],'
    b'"is_complete":true},"notes":[],"finished_at":null}'
)


def test_every_member_is_kept():
    assert decode(b"\x01" + zlib.compress(VERSION_1)) == Progress(
        *("from", "into", "stream", SCAN, 100.0, [Part(7, None, is_done=True)]),
        shards={"a": Shard(130.0, sequence="5")},
        last_write_at=110.0,
        comparison=Tally(7, is_complete=True),
    )


def test_of_version_1_only_the_shards_whose_turn_it_is_are_kept():
    members = orjson.loads(VERSION_1)
    unread = members["shards"]["a"] | {"read_until": 100.0, "sequence": None}
    ended = unread | {"has_ended": True, "read_until": 120.0, "is_skipping": False}
    members["shards"] = {
        "parent": ended | {"parent": "trimmed"},
        "child": unread | {"parent": "parent"},
        "grandchild": unread | {"parent": "child"},
        "childless": ended,
    }

    progress = decode(b"\x01" + zlib.compress(orjson.dumps(members)))

    assert progress.ended == ["parent"]
    assert progress.shards == {
        "child": Shard(120.0, is_skipping=False),
        "childless": Shard(120.0, is_skipping=False, has_ended=True),
    }
