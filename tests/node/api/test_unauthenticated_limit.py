"""How many requests are read for those who have proved nothing."""

from stator_core.errors import ThrottlingException
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.memory import ManualClock


def admitted(strangers, addresses, size=1_000):
    count = 0
    for address in addresses:
        try:
            strangers.admit(address, size)
        except ThrottlingException:
            continue
        count += 1
    return count


def test_one_address_has_its_share_and_takes_no_more_from_the_others():
    clock = ManualClock()
    strangers = UnauthenticatedLimit(clock.monotonic)

    assert admitted(strangers, ["loud"] * 5_000) in (199, 200)
    assert admitted(strangers, ["quiet"]) == 1
    clock.advance(1)
    assert admitted(strangers, ["loud"] * 5_000) in (49, 50, 51)


def test_all_together_are_bounded_and_a_large_request_counts_more():
    assert admitted(UnauthenticatedLimit(lambda: 0.0), map(str, range(5_000))) in (999, 1_000)
    assert admitted(UnauthenticatedLimit(lambda: 0.0), ["one"] * 100, size=40_000) in (9, 10)
