"""The names of the tables of dead letters, and their items, version 1."""

import pytest

from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.dead_letters import (
    PART_CHARACTERS,
    Source,
    is_named_after,
    items_of,
    letters_in,
    source_name,
)
from stator_core.features.triggers.records import NO_STAMP, Record

RECORD = Record(NO_STAMP, "", "17", "e", b"{}")
GOLDEN = {
    "trigger": {"S": "u"},
    "letter": {"S": "17 e 000"},
    "version": {"N": "1"},
    "parts": {"N": "1"},
    "record": {"S": "{}"},
    "condition": {"S": "RecordAgeExceeded"},
    "calls": {"N": "2"},
    "error": {"S": "no"},
    "givenUpAt": {"N": "5"},
    "expires": {"N": "1209605"},
}


def items(record):
    return [*items_of("u", GivenUp([record], "RecordAgeExceeded", 2, "no"), 5.5)]


def test_version_1_is_read_and_written_as_it_was():
    assert items(RECORD) == [GOLDEN]
    assert [each.record for each in letters_in([GOLDEN])] == [RECORD]


def test_what_is_not_whole_or_not_ours_is_passed_over():
    large = items(RECORD._replace(sequence_number="1", json=b"x" * (PART_CHARACTERS + 1)))
    others = {"letter": {"S": "x"}}, GOLDEN | {"letter": {"S": "2 e 0"}, "calls": {"S": ""}}

    assert len([*letters_in(large)]) == 1
    assert [each.record for each in letters_in([large[0], GOLDEN, *others])] == [RECORD]


def test_the_second_name_has_the_start_of_the_sources_id():
    names = "Pay.dead-letters", "Pay.of-0123abcd.dead-letters"

    assert Source("Pay", "0123abcd-4567").table_names == names


@pytest.mark.parametrize("source", ["Pay", "Pay.of-89abcdef", "Pay.dead-letters", "x" * 255])
def test_each_name_leads_back_to_its_source(source):
    for name in Source(source, "0123abcd-4567").table_names:
        assert len(name) <= 255 and source_name(name)[:230] == source[:230]
        assert is_named_after(name, source)
        assert not any(is_named_after(name, other) for other in (name, "Pa", "Other"))
