"""What Regions send each other: its bytes, and who may send it."""

import pytest

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import Head, write_of
from stator_core.model.tables import table
from stator_core.model.tables.replication import Peer, Replication, region_number
from support.engine.scripted_links import music

TABLE = music().changed(table_id="t", replication=Replication("west", (Peer("east", "e:1", "s"),)))
HEAD = Head("Music", "east", "s", "t")
WRITE = write_of(b"\0\0\0\7hashhashk", (5, 6), b"{}", (3, 4))
GOLDEN = (
    b'\x01\x00\x9d{"table":"Music","source_region":"east","source_id":"s","target_id":"t",'
    b'"is_offer":false,"forgets_before":0,"is_copy":false,"ttl_version":0,"ttl_history":[]}'
    + bytes.fromhex("0000000000000005 0006 0000000000000003 0004 1349cde127705c16 0009 00000002")
    + b"hashhashk{}"
)


def test_the_bytes_are_those_of_version_1():
    assert batches.encode(HEAD, [WRITE]) == GOLDEN
    assert batches.decode(GOLDEN) == (HEAD, [WRITE])
    assert region_number("eu-west-1") == 60887


def test_an_offer_has_no_items():
    offer = batches.encode(HEAD._replace(is_offer=True), [WRITE])
    assert batches.decode(offer)[1] == [WRITE._replace(item=b"")]


def test_a_later_release_may_add_to_the_head():
    assert batches.decode(b'\x01\x00\xa3{"n":1,' + GOLDEN[4:]) == (HEAD, [WRITE])


@pytest.mark.parametrize(
    "data, why",
    [
        (b"", "no batch"),
        (b"\x02" + GOLDEN[1:], "version 2, and this Region reads 1"),
        (GOLDEN[:-1], "write 1 is damaged"),
        (GOLDEN[:-1] + b"]", "does not match its digest"),
        (GOLDEN.replace(b'"Music"', b"[12345]"), "wrong type"),
        (batches.encode(HEAD, [WRITE._replace(version=(2**64 - 1, 1))]), "damaged"),
        (batches.encode(HEAD, [WRITE] * 513), "more than 512"),
    ],
    ids=range(7),
)
def test_rubbish_is_refused(data, why):
    with pytest.raises(ValidationException, match=why):
        batches.decode(data)


@pytest.mark.parametrize("member", ["source_region", "source_id", "target_id"])
def test_only_a_replica_is_admitted(member):
    stored = table.from_json(table.to_json(TABLE))
    assert batches.admitted(stored, HEAD) == (TABLE, TABLE.replication)
    with pytest.raises(ResourceNotFoundException):
        batches.admitted(stored, HEAD._replace(**{member: "another"}))


def test_a_replica_that_takes_files_takes_only_its_copy():
    filled, of_copy = TABLE.changed(fill=table.Fill()), HEAD._replace(is_copy=True)
    assert batches.admitted(filled, batches.decode(batches.encode(of_copy, []))[0])
    with pytest.raises(ResourceNotFoundException, match="when its copy has ended"):
        batches.admitted(filled, HEAD)
