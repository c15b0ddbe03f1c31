"""Users, groups and roles, as far as the one who looks may see them."""

import pytest

from stator_node.features.console.views.access import PAGE
from support.access.access_policies import allow, deny, document
from support.blackbox import ACCESS_KEY, SECRET
from support.console.console_visitor import Visitor

READING = "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess"


@pytest.fixture(scope="module")
def ann(closed):
    iam = closed.iam
    _, key, secret = closed.user(allow("dynamodb:GetItem"), name="ann")
    made = iam.create_policy(PolicyName="limit", PolicyDocument=document(allow("dynamodb:*")))
    iam.put_user_permissions_boundary(UserName="ann", PermissionsBoundary=made["Policy"]["Arn"])
    iam.tag_user(UserName="ann", Tags=[{"Key": "team", "Value": "shop"}])
    iam.create_group(GroupName="readers")
    iam.attach_group_policy(GroupName="readers", PolicyArn=READING)
    iam.add_user_to_group(GroupName="readers", UserName="ann")
    closed.session("app")
    return key, secret


def test_users_are_listed_with_policies_groups_and_keys_but_no_secret(closed, ann):
    visitor = closed.administrator()

    listed = visitor.get("/access")
    own = visitor.get(listed.link("ann"))

    assert f"ann own inline readers {ann[0]}" in listed.text
    for text in (ann[0], '"dynamodb:GetItem"', "limit boundary", '"dynamodb:*"', "team = shop"):
        assert text in own.text
    assert ann[1] not in listed.html + own.html


def test_groups_have_members_and_roles_their_trust(closed, ann):
    visitor = closed.administrator()

    assert "readers AmazonDynamoDBReadOnlyAccess ann" in visitor.get("/access/groups").text
    assert '"dynamodb:Describe*"' in visitor.get("/access/groups/readers").text
    assert '"sts:AssumeRole"' in visitor.get(visitor.get("/access/roles").link("app")).text
    assert "NoSuchEntity" in visitor.get("/access/users/nobody").text


def test_a_policy_is_text(closed):
    name, _, _ = closed.user(allow(Condition={"StringEquals": {"aws:username": "<script>"}}))

    shown = closed.administrator().get(f"/access/users/{name}")

    assert ("<script>" in shown.text, "<script>" in shown.html) == (True, False)


def test_many_come_in_pages(closed):
    for number in range(PAGE + 1):
        closed.iam.create_group(GroupName=f"z{number:02}")
    visitor = closed.administrator()

    first = visitor.get("/access/groups")

    assert f"z{PAGE}" not in first.text
    assert f"z{PAGE}" in visitor.get(first.link("Next")).text


def test_what_may_not_be_read_leaves_the_rest(closed, ann):
    _, *key = closed.user(allow("iam:*"), deny(["iam:ListAccessKeys", "iam:GetUserPolicy"]))
    visitor = Visitor(closed.url).sign_in(*key)

    for shown in (visitor.get("/access"), visitor.get("/access/users/ann")):
        assert "readers" in shown.text
        assert ann[0] not in shown.html
        assert "ListAccessKeys" in shown.link("You may not see this")


def test_who_may_not_list_is_told_who_they_are_and_why(closed, ann):
    shown = Visitor(closed.url).sign_in(*ann).get("/access")

    assert shown.status == 403
    assert "You are arn:aws:iam::111122223333:user/ann" in shown.text
    assert "ListUsers" in shown.link("Why was this refused?")


@pytest.mark.thorough
@pytest.mark.long
def test_in_a_browser(closed, ann, open_tab):
    tab = open_tab(closed.url)
    tab.page.goto("/access")
    tab.fill("Access key id", ACCESS_KEY)
    tab.fill("Secret access key", SECRET)
    tab.click("Sign in")
    tab.shows(ann[0])
    tab.judge("access")

    tab.click("ann")
    tab.shows("boundary")
    tab.judge("access-user")

    tab.click("Check a request")
    tab.fill("Action", "GetItem")
    tab.click("The whole request, and conditions")
    tab.fill("Request in JSON", '{\n"TableName": Music}')
    tab.click("Explain")
    tab.shows("not valid JSON at line 2")
    tab.fill("Request in JSON", '{"TableName": "Music", "Key": {"pk": {"S": "a"}}}')
    tab.click("Explain")
    tab.shows("policy user_ann_own applies")
    tab.judge("access-why")

    tab.click("Pool")
    tab.shows("This server is one process")
    tab.judge("pool-one-process")

    tab.page.context.clear_cookies()
    tab.page.goto("/pool")
    name, key, secret = closed.user()
    tab.fill("Access key id", key)
    tab.fill("Secret access key", secret)
    tab.click("Sign in")
    tab.click("Why was this refused?")
    tab.shows(f"stator access explain dynamodb:StatorDescribePool --user={name}")
    tab.judge("access-why-refused")
