"""Points add up, and samples cross the wire unchanged."""

import orjson

from stator_core.model import samples
from stator_core.model.samples import Point


def test_points_add_up_in_any_order() -> None:
    first, second = Point(2, 5.0, 1.0, 4.0, (1, 1)), Point(1, 9.0, 9.0, 9.0, (0, 0, 1))

    assert first.plus(second) == second.plus(first) == Point(3, 14.0, 1.0, 9.0, (1, 1, 1))


def test_a_sample_is_the_same_after_json() -> None:
    sample = samples.of_table("ReadThrottleEvents", "T", "i"), samples.events(3)

    assert samples.from_json(orjson.loads(orjson.dumps(samples.to_json(sample)))) == sample
    assert sample[0].dimensions == (("GlobalSecondaryIndexName", "i"), ("TableName", "T"))
