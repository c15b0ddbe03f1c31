"""The guides' code for DAX runs with AWS's client against `stator local --dax-port`."""

from __future__ import annotations

from contextlib import closing

import pytest
from amazondax import AmazonDaxClient

from guides.commands import table as definition
from support.blackbox import ACCESS_KEY, REGION, SECRET, boto3_client
from support.dax_wire import dax_url


@pytest.mark.long
def test_a_session_is_read_through_the_cache(start_stator, monkeypatch, capsys):
    """The guide calls `AmazonDaxClient` itself, which has no `Table` with any server."""
    assert not hasattr(AmazonDaxClient, "Table")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ACCESS_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    monkeypatch.setenv("AWS_DEFAULT_REGION", REGION)
    server = start_stator("--dax-port=0")
    with closing(boto3_client(server.url)) as client:
        client.create_table(**definition("UserSessions", "SessionID"))
        client.put_item(TableName="UserSessions", Item={"SessionID": {"S": "12345"}})

    dax = AmazonDaxClient.resource(endpoint_url=dax_url(server))
    with closing(dax.meta.client):
        table = dax.Table("UserSessions")

        response = table.get_item(Key={"SessionID": "12345"})
        print(response["Item"])

    assert capsys.readouterr().out == "{'SessionID': '12345'}\n"
