"""What a GlobalTable asks for."""

from samples.sample_regions import AP, EU, US, global_table_spec, strong_spec
from stator_operator.global_tables.request import replicas_request


def test_an_object_that_goes_wants_all_but_its_own_region():
    body = {"metadata": {}, "spec": global_table_spec((EU, US, AP), paused=US, givenUp=AP)}
    asked = replicas_request(body, EU, leaves=False)

    assert {each["Name"]: each["Paused"] for each in asked["Regions"]} == {EU: False, US: True}
    assert asked["GivenUp"] == [AP]
    assert replicas_request(body, EU, leaves=True) == asked | {"Regions": asked["Regions"][1:]}


def test_only_the_replica_that_remains_asks_for_the_end():
    body = {"metadata": {}, "spec": strong_spec(givenUp=AP) | {"keepOnly": US}}
    going, remaining = (replicas_request(body, own, leaves=False) for own in (EU, US))

    assert (going.get("Ends"), [each["Name"] for each in going["Regions"]]) == (None, [US])
    assert (remaining["Ends"], len(remaining["Regions"]), remaining["GivenUp"]) == (True, 2, [AP])
