"""The items of dead letters, version 1."""

from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.dead_letters import PART_CHARACTERS, items_of, letters_in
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
