"""A run on the wire, and the entries that it gives."""

import random

import pytest

from stator_core.engine.ingestion import item_batches, sorted_runs
from stator_core.engine.ingestion.sorted_runs import Piece
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.model.formats import item_format, object_format
from stator_core.model.formats.object_format import NotRestorable

SOURCE, TARGET, STAMP = 7, 9, 55
RUN = [Piece(b"\1", b"\2", (b"first", b"second"), "name", b"slice"), Piece(b"\2", b"\3")]
GOLDEN = b'\x01\0\0\0\x18["01","02","name",5,5,6]slicefirstsecond\0\0\0\x10["02","03","",0]'


def key(number, table=TARGET):
    return place_key(table, number) + b"k"


def item(number, text="old", table=TARGET):
    return key(number, table), b'{"a":{"S":"%b"}}' % text.encode() if text else b"", 1 + len(text)


def slice_of(numbers):
    items = [item(number, table=SOURCE) for number in numbers]
    entries = [(key, item_format.encode(key, *rest, 1, origin_region=3)) for key, *rest in items]
    return objects.encode_slice("name", [object_format.pack(entries)])


def entries(piece):
    return [each for some in sorted_runs.entries_of(piece, STAMP, 3) for each in some]


def test_golden_bytes():
    assert b"".join(sorted_runs.encode(RUN)) == GOLDEN


@pytest.mark.parametrize("size", [1, 3, 7, 1000])
def test_it_is_read_however_it_was_cut(size):
    assert [
        *sorted_runs.decode([GOLDEN[at : at + size] for at in range(0, len(GOLDEN), size)])
    ] == RUN


@pytest.mark.parametrize("run", [b"", b"\x02" + GOLDEN[1:], GOLDEN[:-1], GOLDEN + b"\0"])
def test_other_bytes_are_refused(run):
    with pytest.raises(ValueError, match="a run"):
        list(sorted_runs.decode([run]))


@pytest.mark.parametrize("seed", range(30))
def test_the_last_item_of_each_key_within_the_bounds_is_stored(seed):
    chance = random.Random(seed)
    old = sorted(chance.sample(range(20), chance.randrange(20)))
    count = chance.choice([0, 3, 30])
    new = [item(chance.randrange(20), chance.choice(["", f"new {n}"])) for n in range(count)]
    start, end = sorted(place_key(TARGET, each) for each in chance.sample(range(21), 2))
    batches = tuple(item_batches.encode(new[at : at + 4]) for at in range(0, count, 4))
    piece = Piece(start, end, batches, "name", slice_of(old) if old else b"")

    last = {each[0]: each for each in (*map(item, old), *new)}
    wanted = sorted(each for each in last.values() if each[1] and start <= each[0] < end)
    assert [*sorted_runs.items_of(piece)] == wanted
    assert entries(piece) == [(key, item_format.encode(key, *rest, STAMP)) for key, *rest in wanted]


@pytest.mark.parametrize("read", [entries, lambda piece: [*sorted_runs.items_of(piece)]])
def test_damage_in_a_slice_or_in_one_of_its_items_is_named(read):
    whole = Piece(place_key(TARGET, 0), place_key(TARGET + 1, 0), (), "name")
    stored = item_format.encode(key(1, SOURCE), b"{}", 0, 1)
    under_another_key = objects.encode_slice(
        "name", [object_format.pack([(key(2, SOURCE), stored)])]
    )

    for damaged in (slice_of([1])[:-1] + b"!", under_another_key):
        with pytest.raises(NotRestorable, match="name is damaged"):
            read(whole._replace(slice=damaged))


def test_bounds_move_to_another_table_and_narrow():
    piece = Piece(key(1, SOURCE), place_key(SOURCE, 2**64)).for_table(TARGET)
    assert piece == Piece(key(1), place_key(TARGET, 2**64))
    assert Piece(key(1, SOURCE), key(2, SOURCE)).for_table(TARGET) == Piece(key(1), key(2))

    run = [Piece(key(1), key(3)), Piece(key(3), key(6)), Piece(key(6), key(9))]
    assert sorted_runs.within(run, key(2), key(6)) == [Piece(key(2), key(3)), Piece(key(3), key(6))]
