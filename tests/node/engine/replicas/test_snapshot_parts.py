"""The messages of a snapshot by files. DO NOT CHANGE these bytes: nodes of two versions meet."""

import orjson
import pytest

from stator_node.engine.replicas import snapshot_parts
from stator_node.engine.replicas.snapshot_parts import FileReady, FileWanted
from stator_node.engine.storage.staged_files.staging import TableFile

REST = (("items", b"\x01", b"\x02"),)


def test_a_file_is_asked_for_and_described():
    wanted = b'{"numbers":[2,7,100],"rest":[["items","01","02"]],"sealed":true}'
    ready = (
        b'{"rest":[["items","01","02"]],"numbers":[9,50],"file":["items","61","62",60],'
        b'"token":"t","key":"6b"}'
    )
    asked = FileWanted(2, 7, REST, 100, True)
    given = FileReady(REST, 9, 50, TableFile("1", "items", b"a", b"b", 60), "t", b"k")

    assert (orjson.dumps(asked.to_json()), orjson.dumps(given.to_json())) == (wanted, ready)
    assert FileWanted.from_json(orjson.loads(wanted)) == asked
    assert FileReady.from_json(orjson.loads(ready), "1") == given


def test_a_seal_is_named_in_both():
    wanted = b'{"numbers":[2,7,100],"rest":[],"sealed":true,"seal_name":"5e"}'
    ready = b'{"rest":[],"numbers":[9,0],"file":null,"token":"","key":"","seal_name":"5e"}'
    asked, given = FileWanted(2, 7, (), 100, True, "5e"), FileReady((), 9, seal_name="5e")

    assert (orjson.dumps(asked.to_json()), orjson.dumps(given.to_json())) == (wanted, ready)
    assert FileWanted.from_json(orjson.loads(wanted)) == asked
    assert FileReady.from_json(orjson.loads(ready), "1") == given
    assert [asked.suits(each) for each in ("5e", "6f", "")] == [True, False, False]
    assert not FileWanted(2, 7, (), 100, True).suits("")


def test_entries_keep_their_places_and_every_flipped_byte_is_noticed():
    content = snapshot_parts.encode_entries([b"ab", b"", b"c"])
    assert content == b"\0\0\0\2ab\0\0\0\0\0\0\0\1c"
    body = snapshot_parts.with_checksum(content)
    assert snapshot_parts.decode_entries(snapshot_parts.without_checksum(body)) == [
        b"ab",
        b"",
        b"c",
    ]
    for at in range(len(body)):
        with pytest.raises(ValueError, match="damaged"):
            snapshot_parts.without_checksum(body[:at] + bytes([body[at] ^ 1]) + body[at + 1 :])
