"""The policies that a user, group or role holds."""

from urllib.parse import unquote

import pytest

from support.access.accounts import (
    FULL_ACCESS,
    TITLES,
    create,
    document,
    refused,
)


@pytest.mark.parametrize("title", TITLES)
def test_policies_are_held_shown_and_in_the_way_of_a_deletion(iam, title):
    ask = lambda form, **more: getattr(iam, form.format(title))(**name, **more)
    name, arn, text = create(iam, title), iam.policy(), document(Sid="x").replace(" ", "\n ")
    ask("Put{}Policy", PolicyName="own", PolicyDocument=text)
    for each in (arn, arn, FULL_ACCESS):
        ask("Attach{}Policy", PolicyArn=each)

    shown = ask("Get{}Policy", PolicyName="own")["PolicyDocument"]
    assert shown.startswith("%7B%22Version") and unquote(shown) == text
    assert ask("List{}Policies")["PolicyNames"] == ["own"]
    listed = ask("ListAttached{}Policies")["AttachedPolicies"]
    assert [each["PolicyArn"] for each in listed] == [FULL_ACCESS, arn]
    assert iam.GetPolicy(PolicyArn=arn)["Policy"]["AttachmentCount"] == 1
    assert len(iam.ListEntitiesForPolicy(PolicyArn=arn)[f"Policy{title}s"]) == 1
    with refused("DeleteConflict", "attached to entities"):
        iam.DeletePolicy(PolicyArn=arn)
    for each in (arn, FULL_ACCESS):
        with refused("DeleteConflict", "must detach all policies first"):
            ask("Delete{}")
        ask("Detach{}Policy", PolicyArn=each)
    with refused("NoSuchEntity", "was not found"):
        ask("Detach{}Policy", PolicyArn=arn)
    with refused("DeleteConflict", "must delete policies first"):
        ask("Delete{}")
    ask("Delete{}Policy", PolicyName="own")
    ask("Delete{}")
    iam.DeletePolicy(PolicyArn=arn)
    assert iam.ListPolicies(Scope="Local")["Policies"] == []
