"""The types that a template's texts are read as."""

import pytest

from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place, Unquoted

HERE = Place("main.yaml", 3)


@pytest.mark.parametrize(
    "text, meant",
    [
        ("-12", -12),
        ("9" * 18, 10**18 - 1),
        ("1e2", 100.0),
        ("True", True),
        ("no", "no"),
        ("007", "007"),
        ("9" * 19, "9" * 19),
        ("1e999", "1e999"),
    ],
)
def test_only_a_plain_number_or_boolean_without_quotes_is_no_text(text, meant):
    assert repr(Value([Unquoted(text), text], HERE).json()) == repr([meant, text])


@pytest.mark.parametrize(
    "written, read, cause",
    [
        ("1.5", Value.whole_number, "must be a whole number"),
        ("nan", Value.number, "must be a number"),
        (None, Value.number, "is missing"),
        ("", Value.items, "must be a list"),
        ([], Value.members, "must be a mapping"),
    ],
)
def test_a_value_of_another_type_is_refused_by_its_name(written, read, cause):
    with pytest.raises(FileRefused, match=f"line 3: Size {cause}"):
        read(Value({"Size": written}, HERE)["Size"])


def test_a_list_keeps_its_nulls_and_loses_what_resolves_to_nothing():
    def resolve(written, _):
        return None if written == "nothing" else written

    assert Value([None, "nothing", {"a": "nothing"}], HERE, resolve).json() == [None, {}]


def test_a_value_that_resolves_to_a_list_of_itself_is_refused():
    with pytest.raises(FileRefused, match="contains itself"):
        Value("again", HERE, lambda written, _: [written]).json()
