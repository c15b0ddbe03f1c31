"""A table with the key `pk` on a running server, for tests that only need a place to write to."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from support.api.faulty_load import call
from support.blackbox import Connection, Server, wait_for
from support.table_bodies import attributes, create_body, keys


def create_table(server: Server, name: str, **members: Any) -> None:
    """Returns when it is ACTIVE."""
    plain = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
    with closing(Connection(server.url)) as connection:
        call(connection, "CreateTable", create_body(TableName=name, **plain | members))

        def is_active() -> bool | None:
            table = call(connection, "DescribeTable", {"TableName": name})["Table"]
            return table["TableStatus"] == "ACTIVE" or None

        wait_for(is_active, "the table ACTIVE")
