"""`stator local --zones 3` waits for room, and a cancellation keeps directories that are back."""

import pytest

from cluster.lost_parts import test_lost_quorum as losing
from cluster.lost_parts.test_lost_quorum import LOST, MUSIC, SURVIVOR
from cluster.recoveries import Recover
from cluster.zoned_pool import Api, until
from simulation.product.stories import item_of

pytestmark = [pytest.mark.long, pytest.mark.timeout(400)]
start_zones = losing.start_zones


def test_without_room_it_waits_and_a_cancellation_keeps_lost_nodes_that_returned(start_zones):
    zones = start_zones()
    api, recover = Api(lambda: zones.url), Recover(f"--folder={zones.data}")
    table = losing.create_music(api)
    api("PutItem", Item=item_of("before"), **MUSIC)
    zones.wait_until_whole()
    with zones.held_down(SURVIVOR):
        api("PutItem", Item=item_of("missed"), **MUSIC)
        zones.end()
    for zone in LOST:
        zones.node_folder(zone).rename(zones.folder / zone)
    zones.command.append("--disk-reserve=100000Gi")
    zones.start_until("see `stator recover")
    plan_id = recover.confirm()
    message = lambda: recover.ask(f"--confirm={plan_id}").get("Message", "")
    until(lambda: losing.places_of(zones) and "too little room" in message(), "the message")
    assert zones.stop() == 0
    losing.put_back(zones, *LOST)
    zones.command.pop()
    zones.start()
    until(lambda: plan_id in str(recover.ask()["Recoveries"]), "the sealed node")

    recover(f"--cancel={plan_id}")

    until(lambda: zones.written.count("Stator is ready") == 2, "the next opening")
    assert f"sealed-{plan_id}" not in losing.places_of(zones) and "Traceback" not in zones.written
    api("PutItem", Item=item_of("after"), **MUSIC)
    assert losing.keys_of(api.client()) == ["after", "before", "missed"]
    assert api("DescribeTable", **MUSIC)["Table"]["TableId"] == table["TableId"]
    zones.wait_until_whole()


@pytest.mark.thorough
def test_sources_whose_result_is_lost_are_copied_again_on_request_and_then_go(start_zones):
    zones = start_zones()
    api, recover = Api(lambda: zones.url), Recover(f"--folder={zones.data}")
    losing.create_music(api)
    api("PutItem", Item=item_of("before"), **MUSIC)
    losing.lose_two_zones(zones)
    recover.finish()
    until(zones.is_ready, "the ready line")
    assert zones.stop() == 0
    for zone in (SURVIVOR, *LOST):
        zones.node_folder(zone).rename(zones.folder / zone)
    zones.start_until(None)
    assert "--accept-outdated" in recover.ask()["Obstacles"][0]

    plan_id = recover.finish("--accept-outdated")["PlanId"]
    until(zones.is_ready, "the ready line")
    recover(f"--accept={plan_id}")

    until(lambda: not losing.places_of(zones), "the end of the sealed directories")
    assert losing.keys_of(api.client()) == ["before"] and "Traceback" not in zones.written
