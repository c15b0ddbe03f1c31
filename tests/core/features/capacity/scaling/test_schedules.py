"""The three forms of a schedule."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.schedules import NO_FORM, parse
from stator_node.features.capacity.scaling.time_zones import zone

EIGHT = 1_800_000_000  # 2027-01-15T08:00:00Z


def test_at_and_cron_are_of_their_time_zone():
    for text in ("at(2027-01-15T09:00:00)", "cron(0 9 * * ? *)"):
        assert parse(text, "Europe/Berlin", zone, 0).following(EIGHT - 1) == EIGHT
        assert parse(text, None, zone, 0).following(EIGHT - 1) == EIGHT + 3_600


@pytest.mark.parametrize(
    "text, seconds", [("5 minutes", 300), ("1hour", 3_600), ("2 day", 172_800)]
)
def test_a_rate_counts_from_its_first_time(text, seconds):
    rate = parse(f"rate({text})", None, zone, EIGHT)

    assert (rate.newest(EIGHT - 1), rate.following(0)) == (None, EIGHT)
    assert (rate.newest(EIGHT + seconds - 1), rate.following(EIGHT)) == (EIGHT, EIGHT + seconds)


@pytest.mark.parametrize(
    "text", ["daily", "rate(0 days)", "rate(1 week)", "at(2027-02-30T00:00:00)"]
)
def test_other_forms_are_refused(text):
    with pytest.raises(ValidationException) as caught:
        parse(text, None, zone, 0)

    assert caught.value.message == NO_FORM
