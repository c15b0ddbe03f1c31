"""Items in CSV, as spreadsheets, libraries and people write them."""

import pytest

from stator_node.item_files.schemas import Key, Schema
from support.backups.item_files import fault_in, items_in, question_in, thing

BOTH = [thing("a", n=1), thing("b")]


@pytest.mark.parametrize(
    "text", ["pk,n\na,1\nb,", "My things\r\n\r\nn;pk\r\n1;a\r\n;b\r\n", ",pk,n,\n,a,1,\n,b, ,"]
)
def test_each_layout_gives_the_items(text):
    assert items_in(text, numbers=["n"]) == BOTH


@pytest.mark.parametrize(
    "text, said",
    [
        ('pk,n\n"a\nb",1\nc,"1,5 kg"', 'Line 4: In the column "n": "1,5 kg" is no number.'),
        ("pk,n\na,1,2", "Line 2: The header has 2 columns and this row has 3."),
        ("id,n\na,1", "Line 1: None of the first 20 rows is a header with the key 'pk'."),
        ("Things\n\npk,m\na,1", 'Line 3: The header has no column "n", which is to hold numbers.'),
        ("pk (S),n (N),n (NULL)\na,1,null", 'Line 2: In the column "n": Another column of this'),
        ("pk (N),n (N)\n1,1", 'Line 2: The key "pk" must be a string, not a number.'),
    ],
)
def test_a_fault_has_its_line_and_cause(text, said):
    fault = fault_in(text, numbers=["n"])

    assert fault.startswith(said) and "HeaderList" not in fault


def test_apostrophes_before_formulas_go_and_no_type_is_guessed():
    schema = Schema("Things", {"": (Key("@id", "N", False),)})

    (item,) = items_in("'@id,zip,sum,force (N)\n-5,007,'=1+1,3", schema)

    strings = {"zip": {"S": "007"}, "sum": {"S": "=1+1"}, "force (N)": {"S": "3"}}
    assert item == {"@id": {"N": "-5"}, **strings}


def test_a_download_is_read_after_a_spreadsheet_has_saved_it():
    text = 'pk (S);n (N);on (BOOL);tags (SS);e (S);added\r\na;1.234,5;TRUE;"[""x""]";\';7\r\n'

    assert items_in(text) == [
        thing("a", n=1234.5, e="", added="7") | {"on": {"BOOL": True}, "tags": {"SS": ["x"]}}
    ]


@pytest.mark.parametrize("text", [",pk,town\n0,a,Ulm\n", '"","pk","town"\n"0","a","Ulm"\n'])
def test_an_index_column_is_left_out_or_kept(text):
    question = question_in(text)

    assert question.line == 1 and 'Column 1 has no name, but has "0" in line 2' in question.cause
    assert items_in(text, unnamed="drop") == [thing("a", town="Ulm")]
    assert items_in(text, unnamed="keep") == [thing("a", town="Ulm", **{"column 1": "0"})]


@pytest.mark.parametrize("text", ["PK,n\na,1\nb,", "Pk (S),n (N)\na,1\nb,"])
def test_a_key_in_another_case_is_renamed_only_if_asked(text):
    question = question_in(text, numbers=["n"])

    assert question.line == 1 and 'but the key is "pk", and case matters' in question.cause
    assert items_in(text, numbers=["n"], **{question.name: "rename"}) == BOTH


def test_an_index_key_in_another_case_is_renamed_or_kept():
    key = Key("pk", "S", False)
    schema, text = Schema("Things", {"": (key,), "by-n": (Key("n", "N", False),)}), "pk,N\na,1"

    name = question_in(text, schema).name

    assert items_in(text, schema, **{name: "rename"}) == [thing("a", n=1)]
    assert items_in(text, schema, **{name: "keep"}) == [thing("a", N="1")]
    assert items_in("pk,N,n\na,1,2", schema) == [thing("a", N="1", n=2)]


def test_a_number_that_a_spreadsheet_has_shortened_is_taken_only_if_asked():
    text = "pk (S);n (N)\na;1,5E+03\nb;1,23457E+17"

    assert question_in(text).line == 3 and question_in("pk\n4.00638E+12").name == "digits"
    assert items_in(text, digits="keep") == [thing("a", n=1500), thing("b", n=123457 * 10**12)]


def test_quotes_tell_the_types_only_if_asked():
    """R and Python's `csv` write such files."""
    text = (
        '\ufeff"pk","on","at","n","zip","e"\r\n"a",true,"{""x"":1}",34,"010",""\r\n"b",,null,,,\r\n'
    )

    assert question_in(text).line == 2
    assert items_in(text, quotes="types") == [
        thing("a", n=34, zip="010", e="") | {"on": {"BOOL": True}, "at": {"M": {"x": {"N": "1"}}}},
        thing("b") | {"at": {"NULL": True}},
    ]
    assert items_in(text, quotes="strings")[1] == thing("b", at="null")
    assert items_in('"pk","n"\n"a","1"', cells="plain") == [thing("a", n="1")]
