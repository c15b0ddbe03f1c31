"""Which field keeps a pattern from matching any ARN."""

import pytest

from stator_core.model.policies import arn_forms, wildcards


def pattern(text):
    return wildcards.widened(wildcards.template(text))


@pytest.mark.parametrize(
    "wrong, right, field",
    [
        ("arn:azure:dynamodb:*:*:table/abc", "arn:aws-cn:dynamodb:*:*:table/abc", "partition"),
        ("arn:aws:dynamodb::*:table/abc", "arn:aws:dynamodb:?:*:table/abc", "Region"),
        ("arn:aws:dynamodb:*:123:table/abc", "arn:aws:dynamodb:*:123*:table/abc", "account"),
        ("arn:aws:dynamodb:*:*:table/a?", "arn:aws:dynamodb:*:*:table/a??", "resource"),
        ("arn:aws:dynamodb:*:*:table/abc/*", "arn:aws:dynamodb:*:*:table/abc*", "resource"),
    ],
)
def test_a_pattern_matches_no_table_until_that_field_is_mended(wrong, right, field):
    assert not arn_forms.can_match(pattern(wrong), arn_forms.TABLE)
    assert arn_forms.wrong_field(pattern(wrong), (arn_forms.TABLE,)) == field
    assert arn_forms.can_match(pattern(right), arn_forms.TABLE)
