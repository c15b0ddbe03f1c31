"""`stator local`: one line when it serves, a clean end, and nothing left running."""

from __future__ import annotations

import shutil
import socket
from contextlib import closing

import pytest

from support.blackbox import Connection, ServerFailed, Start
from support.control_plane import attributes, index, table_body


def test_it_says_in_one_line_where_it_serves_and_what(start_stator: Start) -> None:
    server = start_stator()
    ready, hint = server.written.splitlines()[:2]
    assert ready.startswith(f"Stator is ready: {server.url} (gRPC 127.0.0.1:{server.grpc_port})")
    assert "any access key is taken" in ready
    assert server.url in hint


@pytest.mark.long
def test_a_stop_ends_it_with_code_0_and_frees_both_ports(start_stator: Start) -> None:
    server = start_stator()
    ports = (server.port, server.grpc_port)
    assert server.stop() == 0
    for port in ports:
        with socket.socket() as probe:
            assert probe.connect_ex(("127.0.0.1", port)) != 0
    assert "Traceback" not in server.written


@pytest.mark.long
def test_a_stop_does_not_wait_for_a_connection_that_says_nothing(start_stator: Start) -> None:
    server = start_stator()
    connection = Connection(server.url)
    assert connection.call("ListTables", {}).status == 200
    assert server.stop() == 0
    connection.close()


@pytest.mark.long
def test_a_change_of_a_table_is_done_when_it_is_answered(start_stator: Start) -> None:
    """Suites that were written for other local servers use no waiters."""
    item, name = {"pk": {"S": "a"}, "x": {"S": "b"}}, {"TableName": "Quick"}
    added = {
        "AttributeDefinitions": attributes(x="S"),
        "GlobalSecondaryIndexUpdates": [{"Create": index("by-x", "x")}],
    }
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    dropped = {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-x"}}]}
    expiry = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}
    life = [
        ("CreateTable", table_body(**name)),
        ("Scan", name),
        ("PutItem", name | {"Item": item}),
        ("UpdateTimeToLive", name | expiry),
        ("UpdateTable", name | added),
        ("Scan", name | {"IndexName": "by-x"}),
        ("UpdateTable", name | stream),
        ("UpdateTable", name | dropped),
        ("DeleteTable", name),
        ("ListTables", {}),
    ]
    with closing(Connection(start_stator("--no-sync").url)) as connection:
        for _ in range(10):
            answers = [connection.call(*request) for request in life]
            assert [each.message for each in answers] == [None] * len(life)
            made, empty, *_, indexed, _, _, deleted, listed = (each.body for each in answers)
            assert made["TableDescription"]["TableStatus"] == "CREATING"
            assert (empty["Items"], indexed["Items"]) == ([], [item])
            assert deleted["TableDescription"]["TableStatus"] == "DELETING"
            assert listed["TableNames"] == []


@pytest.mark.long
def test_three_zones_refuse_the_folder_of_one_process(start_stator: Start, tmp_path) -> None:
    start_stator().stop()
    with pytest.raises(ServerFailed, match=r"exit code 1:\n.*one process.*start without --zones 3"):
        start_stator("--zones", "3")
    assert not (tmp_path / "data" / "control").exists()


@pytest.mark.long
def test_a_folder_with_both_opens_both_ways(start_stator: Start, tmp_path) -> None:
    cluster = tmp_path / "cluster"
    start_stator("--zones", "3", data=cluster).stop()
    with pytest.raises(ServerFailed, match="start with --zones 3"):
        start_stator(data=cluster)
    start_stator().stop()
    shutil.copytree(cluster, tmp_path / "data", dirs_exist_ok=True)
    assert start_stator("--zones", "3").stop() == 0
    assert start_stator().stop() == 0
