"""What was wrong between two rounds is counted once."""

from stator_node.features.monitoring.incidents import Incidents
from stator_node.memory import ManualClock


def test_what_is_over_before_the_round_is_told_with_its_seconds():
    clock, present = ManualClock(), [("NodeSilent", "node a")]
    incidents = Incidents(lambda: present, clock)
    for _ in range(3):
        clock.advance(1)
        incidents.look()
    present.clear()
    clock.advance(1)

    ((_, point),) = incidents.samples()

    assert (point.total, point.most, incidents.samples()) == (3, clock.now() - 1, [])
