"""Stored keys are cut into partition key and sort key, whatever they hold, and come back whole."""

from __future__ import annotations

from base64 import b64encode

import orjson
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.monitoring.insights.key_counter import (
    KeyCounter,
    from_json,
    subjects_of,
    to_json,
)
from stator_core.model.keys import keys
from stator_core.model.tables.table import THROTTLED_KEYS
from support.monitoring.insight_tables import MUSIC, SONGS, stored, switched_on
from support.table_bodies import active, attributes, create_body, index
from support.table_bodies import keys as schema

VALUES = st.one_of(
    st.text("\0\1aÿ", min_size=1).map(lambda text: {"S": text}),
    st.lists(st.sampled_from([0, 1, 255]), min_size=1).map(
        lambda content: {"B": b64encode(bytes(content)).decode()}
    ),
    st.integers(-(10**6), 10**6).map(lambda number: {"N": str(number)}),
)


def counts(tally):
    return {(told.measure, told.grain): told.sketch.counts for told in tally.drain()}


@given(st.fixed_dictionaries(dict.fromkeys(("pk", "sk", "a", "b", "c"), VALUES)))
def test_the_keys_of_a_table_and_its_indexes_are_named_as_they_were_written(item):
    several = index("several", KeySchema=schema("a", "b", "c", types=("HASH", "HASH", "RANGE")))
    body = create_body(
        AttributeDefinitions=attributes(**{name: next(iter(item[name])) for name in item}),
        KeySchema=schema("pk", "sk"),
        GlobalSecondaryIndexes=[index("plain", "a"), index("turned", "sk", "pk"), several],
    )
    table, named = switched_on(active(body)), []

    for subject in subjects_of(table):
        counter = KeyCounter(subject)
        counter.see(keys.layout(table, subject.index).key(item), True, 1, False)
        for (_, grain), (key,) in counts(counter).items():
            found = subject.key_of(grain, key)
            assert found.items() <= item.items()
            named.append(" ".join(found))

    assert named == ["pk", "pk sk", "a", "sk", "sk pk", "a b", "a b c"]


def test_a_query_counts_for_its_partition_key_alone():
    counter, (prefix, _) = KeyCounter(SONGS), keys.partition_bounds(MUSIC, {"S": "a"})
    counter.see(prefix, False, 8, False)
    counter.see(stored("a"), False, 0.5, False)

    assert counts(counter) == {
        ("read", "partition"): {prefix: 8.5},
        ("read", "item"): {stored("a"): 0.5},
    }
    assert counts(counter) == {}


def test_in_the_mode_of_throttled_keys_nothing_else_is_counted():
    counter = KeyCounter(subjects_of(switched_on(MUSIC, THROTTLED_KEYS))[0])
    counter.see(stored("a"), True, 5, False)
    counter.see(stored("b"), True, 0, True)

    found = counts(counter)

    assert found.keys() == {("throttled", "partition"), ("throttled", "item")}
    assert found["throttled", "item"] == {stored("b"): 1}


def test_what_is_reported_is_read_again_unless_its_measure_is_unknown():
    counter = KeyCounter(SONGS)
    counter.see(stored("a"), True, 2, False)
    told = counter.drain()[0]
    said = orjson.loads(orjson.dumps(to_json(told)))
    setting = [1, "ACCESSED_AND_THROTTLED_KEYS", 1000]

    assert said == [setting, "write", "partition", 2, 0, {b64encode(stored("a")[:-1]).decode(): 2}]
    assert to_json(from_json(said)) == said
    assert from_json([setting, "scanned", *said[2:]]) is None
