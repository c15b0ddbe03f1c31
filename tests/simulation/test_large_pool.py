"""Beyond ten pods, a process at rest sends no more than before, and losses are still noticed."""

import pytest

from simulation.large_pool import LargePool, Size


@pytest.mark.long
def test_messages_grow_no_faster_than_the_pool_and_a_lost_zone_is_led_again():
    messages = []
    for pods in (10, 20):
        pool = LargePool(Size(pods, gateways=3 * pods // 10, tables=1))
        pool.start()
        messages.append(pool.rest(2.0).messages)

    assert messages[1] < 2.2 * messages[0]
    led_after, known_after = pool.lose_zone()
    assert led_after <= 4.0
    assert known_after <= led_after + 1.0
    assert pool.add_gateway() <= 5.0
    pool.world.end()
