"""What a replica reports of the snapshot that it receives."""

from stator_core.engine.placement.types import Receiving
from stator_node.engine.replicas.timing.arrival import Arrival


def test_the_rate_is_of_the_last_seconds_and_of_nothing_that_came_before_a_break():
    arrival = Arrival(0, "n1", expected_bytes=9_000, bytes_before=5_000)
    arrival.add(1_000, 2_000)
    assert arrival.report(2_000) == Receiving(7_000, 9_000, 1_000, "n1")
    for second in range(3, 30):
        arrival.add(second * 1_000, 100)
    assert arrival.report(30_000) == Receiving(9_700, 9_700, 100, "n1")
