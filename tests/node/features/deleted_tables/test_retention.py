"""Kept tables go when their time is over."""

from contextlib import closing

import pytest

from support import blackbox
from support.table_bodies import create_body


@pytest.mark.long
def test_a_table_is_purged_after_the_period(start_stator):
    server = start_stator("--keep-deleted-seconds=3")
    with closing(blackbox.Connection(server.url)) as connection:

        def kept():
            return connection.call("StatorListDeletedTables", {}).body["DeletedTables"]

        connection.call("CreateTable", create_body())
        connection.call("DeleteTable", {"TableName": "Music"})
        assert [each["TableName"] for each in kept()] == ["Music"]
        blackbox.wait_for(lambda: not kept() or None, "the purge")
