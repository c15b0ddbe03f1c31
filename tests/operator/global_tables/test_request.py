"""What a GlobalTable asks for."""

import pytest

from samples.sample_regions import AP, EU, US, global_table_spec, strong_spec
from stator_operator.global_tables.request import replicas_request, within_share
from stator_operator.teams.shares import shares_of


def test_an_object_that_goes_wants_all_but_its_own_region():
    body = {"metadata": {}, "spec": global_table_spec((EU, US, AP), paused=US, givenUp=AP)}
    asked = replicas_request(body, EU, leaves=False)

    paused = {each["Name"]: each["Paused"] for each in asked["Regions"]}
    assert paused == {EU: False, US: True, AP: False}
    assert asked["GivenUp"] == [{"Name": AP, "AcceptLoss": False}]
    assert replicas_request(body, EU, leaves=True) == asked | {"Regions": asked["Regions"][1:]}


def test_removals_carry_their_table_ids():
    spec = strong_spec(givenUp=AP, acceptLoss=AP) | {"keepOnly": US, "keepOnlyTableId": "kept"}
    spec["regions"][2]["givenUpTableId"] = "lost"
    spec["regions"][0]["givenUpTableId"] = "without givenUp"

    asked = replicas_request({"metadata": {}, "spec": spec}, EU, leaves=False)

    assert asked["GivenUp"] == [{"Name": AP, "TableId": "lost", "AcceptLoss": True}]
    assert asked["KeepOnly"] == {"Name": US, "TableId": "kept"}


@pytest.mark.parametrize("allowed, names", [((EU, US), [EU, US]), ((EU,), [EU])])
def test_a_team_s_lost_region_is_approached_only_if_the_pool_allows_it(allowed, names):
    body = {"metadata": {}, "spec": global_table_spec(givenUp=US)}
    share = {"namespace": "red", "allowedRegions": global_table_spec(allowed)["regions"]}
    pool = {"metadata": {"namespace": "home", "name": "shared"}, "spec": {"teams": [share]}}

    request = replicas_request(body, EU, leaves=False)
    request = within_share(request, body, EU, shares_of(pool).team("red"))

    assert [region["Name"] for region in request["Regions"]] == names
    assert [loss["Name"] for loss in request["GivenUp"]] == [US]
