"""How single operators compare. `test_model.py` tries them within policies."""

from stator_core.model.policies.operators import OPERATORS
from stator_core.model.policies.wildcards import filled, template


def holds(name, pattern, value):
    return OPERATORS[name].matcher(list(filled([template(pattern)], {})))(value)


def test_a_wildcard_spans_the_fields_of_an_arn_only_as_a_string():
    pattern, arn = "arn:aws:*:*:*:b", "arn:aws:s3:::a:b"

    assert (holds("StringLike", pattern, arn), holds("ArnLike", pattern, arn)) == (True, False)


def test_times_are_compared_to_the_microsecond_however_late_they_are():
    assert holds("DateLessThan", "9999-01-01T00:00:00.000001Z", "9999-01-01T00:00:00Z")


def test_a_range_may_be_given_by_any_address_in_it():
    assert holds("IpAddress", "10.1.2.3/8", "10.9.9.9")
