"""What holds for a file of items in any format: packing, faults, and time in line with size."""

import gzip
import sys

import pytest
import zstandard

from stator_node.features.backups.files.writing import item_line
from stator_node.item_files.schemas import Key, Schema
from support.backups.file_rows import EVERY_TYPE, read_chunks
from support.backups.item_files import BYTES_MAX, checked, fault_in, items_in, opened, thing

BOATS = Schema("Boats", {"": (Key("name", "S", False),)})


@pytest.mark.parametrize("pack", [bytes, gzip.compress, zstandard.compress])
@pytest.mark.parametrize("export_format", ["DYNAMODB_JSON", "ION"])
def test_a_file_of_an_export_is_read(export_format, pack):
    other = {"name": {"S": "Pip"}}
    content = b"".join(pack(item_line(export_format, each)) for each in (EVERY_TYPE, other))

    assert items_in(content, BOATS) == [EVERY_TYPE, other]


def test_csv_may_be_packed_too():
    assert items_in(gzip.compress("pk\nä".encode("utf-16"))) == [thing("ä")]


@pytest.mark.parametrize(
    "content, said",
    [
        (gzip.compress(b" " * (BYTES_MAX + 1), 1), "Line 1: Unpacked, the file has over 8 MB."),
        (gzip.compress(b"pk\na")[:-3], "Line 1: The file is cut off"),
        (b"\x1f\x8bno gzip at all", "Line 1: The file cannot be unpacked as GZIP: "),
        (gzip.compress(gzip.compress(b"pk\na")), "Line 1: The file is compressed with gzip."),
        (b"PK\x03\x04rest of it", "Line 1: The file is a ZIP archive or a workbook"),
        ('{"pk": "a"}\n{"pk": "a"}', "Line 2: An earlier item has the key a too."),
        ('{Item:{pk:"a"}}\n{Item:{id:"b"}}', 'Line 2: The key "pk" is missing.'),
        ('{Item:{pk:"a"}}\n{Item:{pk:"b', 'Line 2: No Ion: a " is never closed.'),
    ],
    ids=lambda value: value[:30] if isinstance(value, str) else "bytes",
)
def test_a_fault_has_its_line_and_cause(content, said):
    assert fault_in(content).startswith(said)


def test_the_check_ends_after_ten_faults():
    assert len(checked("{}\n" * 1000).faults) == 10


def test_all_questions_come_at_once_and_no_item_before_their_answers():
    content = ";PK;weight\n0;Möwe;1.200\n1;Pip;800\n;Total;2.000"
    file = opened(content, numbers=["weight"])

    questions = [question for question, _ in file.check().questions]

    assert [each.line for each in questions] == [1, 1, 4, 2]
    with pytest.raises(AssertionError):
        file.items()
    chosen = ("rename", "drop", "drop", "comma")
    answers = dict(zip((each.name for each in questions), chosen, strict=True))
    assert items_in(content, numbers=["weight"], **answers) == [
        thing("Möwe", weight=1200),
        thing("Pip", weight=800),
    ]
    assert not checked(content, numbers=["weight"], **answers | {"decimal": "other"}).is_sound


def calls_of(work):
    """Counts calls rather than seconds, which depend on the machine."""
    count = 0

    def note(*_):
        nonlocal count
        count += 1

    sys.setprofile(note)
    try:
        result = work()
    finally:
        sys.setprofile(None)
    return count, result


@pytest.mark.long
@pytest.mark.parametrize("filling", ['""', "\n", "a,b\r\n", 'a""b\n', 'a""'])
def test_an_open_quote_costs_no_step_for_each_line_or_quote_after_it(filling):
    content = b'name,n\na,"' + filling.encode() * ((1 << 20) // len(filling))

    uploading, fault = calls_of(lambda: fault_in(content, BOATS))
    importing, rows = calls_of(lambda: read_chunks([content], "CSV"))

    assert fault == "Line 2: A quote that opens in this row is never closed."
    assert rows[0].startswith("2: A quote that opens")
    assert max(uploading, importing) < len(content) / 20


def test_the_lines_of_ten_faults_cost_no_more_than_that_of_one():
    good = "".join(f'{{"pk": "{at}"}},\n' for at in range(500))
    one, ten = (f'{{"Items": [{good}{"{}," * count}{{"pk": "z"}}]}}' for count in (1, 10))

    assert calls_of(lambda: checked(ten))[0] < 1.1 * calls_of(lambda: checked(one))[0]
