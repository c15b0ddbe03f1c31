"""A small limit on open files: connections leave the database its share, and a lack is outlived."""

from __future__ import annotations

import resource
import socket
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import pytest

from stator_node.open_files import RESERVE_MIN
from support.api.plain_table import create_table
from support.blackbox import Connection, Stator, wait_for
from support.machine.certificates import Authority

pytestmark = pytest.mark.long

LIMIT = 200
PUTS = 20  # enough for several new logs


@contextmanager
def limited_server(folder, *options):
    server = Stator(folder, "--memory", "128Mi", *options)
    limited = f'ulimit -n {LIMIT}; ulimit -Sn 100; exec "$@"'
    server.command = ["sh", "-c", limited, "sh", *server.command]
    server.start()
    try:
        yield server
    finally:
        server.kill()


@pytest.fixture
def server(tmp_path):
    with limited_server(tmp_path) as server:
        create_table(server, "Crowded")
        yield server


def crowd(server, idle):
    """More silent connections than the limit, at each server."""
    for port in (server.port, server.grpc_port):
        for _ in range(LIMIT + 60):
            last = idle.enter_context(socket.create_connection(("127.0.0.1", port), 20))
        assert last.recv(1) == b""
    files = Path(f"/proc/{server.process.pid}/fd")
    wait_for(lambda: len([*files.iterdir()]) <= LIMIT - RESERVE_MIN or None, "the reserve", 5)


def put(connection, number):
    item = {"pk": {"S": f"{number}"}, "v": {"S": "x" * 300_000}}
    return connection.call("PutItem", {"TableName": "Crowded", "Item": item}).status


def test_idle_connections_at_both_servers_leave_room_for_new_logs(server):
    assert resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE) == (LIMIT, LIMIT)
    with closing(Connection(server.url)) as connection, ExitStack() as idle:
        assert put(connection, 0) == 200
        crowd(server, idle)
        assert [put(connection, number) for number in range(PUTS)] == [200] * PUTS
    assert server.written.count("connections are refused") == 1
    assert "storage failed" not in server.written


def test_so_do_connections_that_never_begin_their_handshake(tmp_path):
    certificate, key = Authority(tmp_path, "authority").sign("endpoint")
    options = "--https-certificate", str(certificate), "--https-key", str(key)
    with limited_server(tmp_path, *options) as server, ExitStack() as idle:
        crowd(server, idle)
        assert "Traceback" not in server.written


def test_writes_are_taken_again_when_files_can_be_opened_again(server):
    with closing(Connection(server.url)) as connection:
        assert put(connection, 0) == 200
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (3, LIMIT))
        acknowledged = [put(connection, number) for number in range(PUTS)].index(500)
        wait_for(lambda: "has not recovered" in server.written or None, "a reopening that fails")
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (LIMIT, LIMIT))
        wait_for(lambda: put(connection, PUTS) == 200 or None, "a write")
        for number in range(acknowledged):
            key = {"TableName": "Crowded", "Key": {"pk": {"S": f"{number}"}}}
            assert "Item" in connection.call("GetItem", key).body
    assert "Traceback" not in server.written
