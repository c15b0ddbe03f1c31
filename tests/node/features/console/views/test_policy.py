"""A table's policy."""

from support.access.access_policies import deny, document
from support.console.console_tables import HOSTILE, described, forbid, page_of


def test_a_policy_is_saved_unless_it_is_wrong_or_another_came_first(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}/policy"
    arn, unless = described(client, name)["TableArn"], {"StringEquals": {"aws:userid": HOSTILE}}
    text = document(deny("dynamodb:Scan", arn, Principal="*", Condition=unless))

    wrong = visitor.post(here, policy='{\r\n"Version": "2012-10-17"\r\n"Statement": []}')
    assert 'data-field="policy" data-line="3"' in wrong.html
    assert visitor.post(here, policy=text, revision="NO_POLICY").location == here

    assert "dynamodb:Scan" in client.get_resource_policy(ResourceArn=arn)["Policy"]
    assert "onerror" in page_of(visitor, here).text
    assert (
        "changed the policy meanwhile" in visitor.post(here, policy=text, revision="NO_POLICY").text
    )


def test_a_policy_that_hides_its_table_can_be_deleted(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}/policy"
    forbid(client, name, "DescribeTable", "GetResourcePolicy")

    assert "Delete policy" in page_of(visitor, here).text
    assert visitor.post(f"{here}/delete", confirm=name).location == here
    assert described(client, name)
