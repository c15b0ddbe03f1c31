"""Ion text as exports, Amazon's library and people write it."""

from decimal import Decimal

import pytest
from amazon.ion import simpleion

from stator_node.features.backups.files.writing import item_line
from support.backups.file_rows import EVERY_TYPE, boat, read

PIP = '{Item:{name:"Pip",berth:12.}}'


@pytest.mark.parametrize("indent", [None, "  "])
def test_amazons_library_reads_what_is_written_and_writes_what_is_read(indent):
    line = item_line("ION", EVERY_TYPE)
    theirs = simpleion.loads(line)

    assert theirs["Item"]["name"] == EVERY_TYPE["name"]["S"]
    assert theirs["Item"]["berth"] == Decimal(EVERY_TYPE["berth"]["N"])
    again = simpleion.dumps(theirs, binary=False, indent=indent)
    assert read(line + again.encode(), "ION") == [EVERY_TYPE] * 2


@pytest.mark.parametrize(
    "text",
    [
        f"$ion_1_0\n{PIP}\n{PIP}",
        f"$ion_1_0 [\r\n{PIP},\r\n{PIP}]",
        f'$ion_symbol_table::{{symbols:["a"]}} {PIP} // it\'s {{\n /* " */ {PIP}',
        "{'Item':{\"name\":'''P''' /* } */ '''\\x69p''', berth:metres::0xC,}}" + PIP,
        '{Item:{name:"\\u0050ip", // }\n berth:1_2}} {Item:{name:"Pip",berth:1.2e1}}',
    ],
)
def test_spellings(text):
    assert read(text, "ION") == [boat("Pip", 12)] * 2


@pytest.mark.parametrize(
    "value,cause,rest",
    [
        ("2026-01-01T10:00Z", "no type for the Ion value", 1),
        ("nan", "no type for the Ion value", 1),
        ("1d999", "overflow", 1),
        ("$dynamodb_SS::[1.]", "values of the type S", 1),
        ("[" * 40 + "]" * 40, "Nesting", 1),
        ("1 2", "'2' stands where ',' should", 0),
        ('"\\ud800"', "wrong escape", 0),
        ('"open', "never closed", 0),
        ("", "where a value should", 0),
    ],
)
def test_a_wrong_value_costs_its_row_and_wrong_syntax_the_rest(value, cause, rest):
    _, fault, *others = read(f'{PIP}\n{{Item:{{name:"a",\nv:{value}}}}}\n{PIP}', "ION")

    assert fault.startswith("2: ") and cause in fault
    assert others == [boat("Pip", 12)] * rest
