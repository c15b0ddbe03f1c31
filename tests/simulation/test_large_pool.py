"""In a larger pool, a pod at rest sends hardly more messages, and losses are still noticed."""

import pytest

from simulation.large_pool import LargePool, Size


@pytest.mark.long
def test_messages_grow_no_faster_than_the_pool_and_a_lost_zone_is_led_again():
    for pods in (10, 30):  # From 26 links on, they take turns to send PINGs.
        pool = LargePool(Size(pods, gateways=3 * pods // 10, tables=1))
        pool.start()
        rest = pool.rest(2.0)
        assert rest.messages < 275 * pods
        assert rest.cores.keys() == {"n", "g", "s"}, "the benchmark times every role"

    led_after, known_after = pool.lose_zone()
    assert led_after <= 4.0
    assert known_after <= led_after + 1.0
    assert pool.add_gateway() <= 5.0
    pool.world.end()
