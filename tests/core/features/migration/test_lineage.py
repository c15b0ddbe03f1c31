"""Which shards are read, when listings are late, incomplete or trimmed."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.features.migration.lineage import ENDED_MAX, Lineage
from stator_core.features.migration.shards import Shard

SINCE = 1_000_000.0


def listed(text):
    """`a.` is a closed shard, and `a>b` the child b of a."""
    return [
        {
            "ShardId": each.rpartition(">")[2].rstrip("."),
            "ParentShardId": each.rpartition(">")[0] or None,
            "SequenceNumberRange": {"EndingSequenceNumber": "9"} if each.endswith(".") else {},
        }
        for each in text.split()
    ]


class Reading:
    def __init__(self, text, **options):
        self.current, self.ended, self.passed_over = {}, [], {}
        self.restart(text, **options)

    def restart(self, text, **options):
        self.lineage = Lineage(self.current, self.ended, self.passed_over, SINCE)
        return self.sees(text, **options)

    def sees(self, text, at=SINCE, **options):
        self.lineage.take_listing(listed(text), at, **options)
        return self.readable

    def ends(self, name, **members):
        self.current[name] = replace(self.current[name], has_ended=True, **members)
        self.lineage.go_on_to_children()
        return self.readable

    @property
    def readable(self):
        return " ".join(sorted(self.lineage.behind(float("inf"))))


def test_children_wait_for_their_parent_and_go_on_from_its_time():
    reading = Reading("a>b a>c trimmed>a.")
    assert reading.readable == "a"

    reading.ends("a", read_until=SINCE + 5, is_skipping=False)

    assert reading.current == dict.fromkeys("bc", Shard(SINCE + 5, is_skipping=False))


@pytest.mark.parametrize("listing", ["a a>b", "a."])
def test_a_shard_with_a_child_or_an_end_is_closed_and_loses_the_time_of_its_empty_pages(listing):
    reading = Reading("a")
    reading.current["a"] = Shard(SINCE + 50)

    assert reading.sees(listing, SINCE + 60) == "a"

    assert reading.lineage.is_closed("a") and reading.current["a"].read_until == SINCE


def test_an_ended_shard_holds_the_time_back_until_its_children_are_listed():
    reading = Reading("a z")
    reading.ends("a")
    assert reading.sees("a z b>c") == "z" and reading.lineage.without_children() == ["a"]

    reading.lineage.take_children(listed("a>b"))

    assert list(reading.current) == ["z", "b"] and reading.ends("b") == "c z"


def test_a_sibling_that_is_listed_late_is_read_also_after_a_restart():
    reading = Reading("a. a>b. b>d")
    reading.ends("a")
    reading.ends("b")
    reading.ended.clear()  # as if thousands had ended since

    assert reading.restart("a. a>b. b>d a>c. c>e") == "c d"


def test_a_listing_that_lacks_the_newest_shards_does_not_bring_their_ancestors_back():
    reading = Reading("a. a>b. b>c")
    reading.ends("a")
    reading.ends("b")

    assert reading.restart("a") == "c"


@pytest.mark.parametrize("look", [Reading.sees, Reading.restart])
def test_a_parent_that_was_taken_for_trimmed_starts_the_reading_over(look):
    reading = Reading("a. b>c")
    assert reading.readable == "a c"

    assert look(reading, "a. a>b. b>c") == "a" and reading.lineage.starts == 2
    assert (reading.ends("a"), reading.ends("b")) == ("b", "c")


def test_a_parent_that_stays_unlisted_is_forgotten():
    reading = Reading("trimmed>a")
    assert list(reading.passed_over) == ["trimmed"]

    assert reading.sees("trimmed>a", SINCE + 4000) == "a" and not reading.passed_over


def test_shards_that_were_closed_before_the_copy_are_not_read():
    reading = Reading("trimmed>a. a>b b>c z.", is_before_copy=True)

    assert reading.readable == "c" and reading.lineage.without_children() == ["z"]
    assert reading.restart("trimmed>a. a>b. b>c z. z>y") == "c y"


def test_reading_goes_on_when_a_shard_and_its_child_were_trimmed_between_two_runs():
    reading = Reading("a. a>b. b>c")
    assert reading.restart("b>c") == "a"

    reading.ends("a")

    assert reading.sees("b>c") == "c" and list(reading.current) == ["c"]


def test_what_is_stored_does_not_grow_with_the_shards_that_have_ended():
    count = ENDED_MAX + 50
    listing = "0. " + " ".join(f"{n}>{n + 1}" for n in range(count))
    reading = Reading(listing)
    for number in range(count):
        reading.ends(str(number))

    assert (len(reading.current), len(reading.ended)) == (1, ENDED_MAX)
    assert reading.restart(listing) == str(count)
