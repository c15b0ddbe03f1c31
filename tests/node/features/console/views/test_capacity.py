"""Modes, units and auto scaling."""

from contextlib import closing

from support.blackbox import wait_until_active
from support.console.console_tables import described, page_of
from support.service_clients import client_of
from support.table_bodies import keys

INDEX = {"IndexName": "far", "KeySchema": keys("pk"), "Projection": {"ProjectionType": "ALL"}}


def test_only_what_differs_is_changed(visitor, client, create_table):
    here = f"/tables/{(name := create_table(GlobalSecondaryIndexes=[INDEX]))}/capacity"

    def save(mode, **fields):
        assert visitor.post(here, mode=mode, **fields).location == here
        wait_until_active(client, name)
        return described(client, name)

    assert save("PAY_PER_REQUEST", **{"most-read": 9})["OnDemandThroughput"] == {
        "MaxReadRequestUnits": 9
    }
    assert "already" in visitor.post(here, mode="PAY_PER_REQUEST", **{"most-read": 9}).text
    units = {"read": 1, "write": 2, "far/read": 3, "far/write": 4}
    assert save("PROVISIONED", **units)["ProvisionedThroughput"]["WriteCapacityUnits"] == 2
    (index,) = save("PROVISIONED", **units | {"far/read": 7})["GlobalSecondaryIndexes"]
    assert index["ProvisionedThroughput"]["ReadCapacityUnits"] == 7
    assert "With the present units now" in page_of(visitor, here).text
    assert save("PAY_PER_REQUEST")["BillingModeSummary"]["BillingMode"] == "PAY_PER_REQUEST"


def test_an_edit_keeps_the_rest_of_a_policy(visitor, url, create_table):
    units = {"ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}}
    name = create_table(BillingMode="PROVISIONED", GlobalSecondaryIndexes=[INDEX | units], **units)
    here, form = f"/tables/{name}/capacity", {"index": "far", "way": "Read", "least": 1, "most": 9}
    of = {"ServiceNamespace": "dynamodb", "ResourceId": f"table/{name}/index/far"}
    member = "TargetTrackingScalingPolicyConfiguration"
    with closing(client_of("application-autoscaling", url)) as scaling:
        assert visitor.post(f"{here}/scaling", **form, percent=5).status == 400
        assert visitor.post(f"{here}/scaling", **form, percent=70).location == here
        (policy,) = scaling.describe_scaling_policies(**of)["ScalingPolicies"]
        kept = {it: policy[it] for it in ("PolicyName", "PolicyType", "ScalableDimension")}
        scaling.put_scaling_policy(
            **of, **kept, **{member: policy[member] | {"ScaleInCooldown": 77}}
        )

        assert visitor.post(f"{here}/scaling", **form, percent=55.5).location == here

        (policy,) = scaling.describe_scaling_policies(**of)["ScalingPolicies"]
        assert (policy[member]["TargetValue"], policy[member]["ScaleInCooldown"]) == (55.5, 77)
        assert "Reads of index far ENABLED" in page_of(visitor, here).text
        assert visitor.post(f"{here}/scaling", **form, off="").location == here
        assert scaling.describe_scaling_policies(**of)["ScalingPolicies"] == []
