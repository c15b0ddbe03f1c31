"""What the tests of a table's pages in the console share."""

from __future__ import annotations

from support.access.access_policies import deny, document

HOSTILE = "<img src=x onerror=alert(1)>\"'&"


def described(client, name):
    return client.describe_table(TableName=name)["Table"]


def forbid(client, name, *actions):
    """By the table's policy, which binds the callers of an open server too."""
    arn = described(client, name)["TableArn"]
    denied = deny([f"dynamodb:{each}" for each in actions], arn, Principal="*")
    client.put_resource_policy(ResourceArn=arn, Policy=document(denied))


def page_of(visitor, path, **query):
    """A page that is shown, with nothing hostile as markup."""
    shown = visitor.get(path, **query)
    assert shown.status == 200, shown.text
    assert "<img src=x" not in shown.html
    return shown
