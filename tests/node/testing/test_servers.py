"""The fixture's servers: each is new, says why it fails, and ends with whoever started it."""

import os
import re
import signal
import socket
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from stator_node.testing.servers import Servers, StatorFailed
from support.blackbox import Connection, wait_for
from support.machine.process_tree import children_of, is_running

pytestmark = pytest.mark.long

on_linux = pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="it looks into /proc")


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with closing(Servers(tmp_path_factory.mktemp("project"))) as made:
        yield made


def answers(server):
    with closing(Connection(server.url)) as connection:
        return connection.call("ListTables", {}).body == {"TableNames": []}


def family():
    """The ids of the servers' parent and of its server."""
    (parent,) = children_of(os.getpid(), "stator_node.testing.forking")
    (server,) = children_of(parent)
    return parent, server


def test_each_has_the_same_addresses_and_its_folder_goes_with_it(servers):
    first = servers.start([])
    folder = Path(re.search(r"data in (\S+),", servers.stop())[1])
    assert not folder.parent.exists()

    assert servers.start(["--test-clock"]) == first
    assert answers(first)
    socket.create_connection(first.grpc_address.split(":")).close()
    servers.stop()

    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(("127.0.0.1", urlsplit(first.url).port))


@pytest.mark.parametrize(
    "flags,said",
    [
        (["--strikt"], "`stator local --strikt` did not start: its exit code was 2.\n.*--strikt"),
        (["--zones"], r"code was 2.\nstator local: error: argument --zones"),
        (["--access", "none.yaml"], "exit code was 1.\n.*none.yaml"),
        (["--folder", "mine"], "chooses --folder itself"),
        (["--port=8000"], "chooses --port itself"),
    ],
)
def test_it_says_why_one_does_not_start_and_starts_the_next(servers, flags, said):
    with pytest.raises(StatorFailed, match=said):
        servers.start(flags)

    assert answers(servers.start([]))
    servers.stop()


def test_keys_for_real_servers_are_not_taken_and_the_region_is(servers, monkeypatch):
    monkeypatch.setenv("STATOR_ACCESS_KEYS", "AKIAREAL secret")

    server = servers.start(["--region", "eu-west-1"])

    assert answers(server) and server.environment["AWS_REGION"] == "eu-west-1"
    servers.stop()


@on_linux
def test_it_says_that_one_has_died(servers):
    servers.start([])
    parent, server = family()
    assert len(os.listdir(f"/proc/{parent}/task")) == 1, "only so is a fork safe"

    os.kill(server, signal.SIGKILL)

    wait_for(lambda: not is_running(server) or None, "its end")
    with pytest.raises(StatorFailed, match=r"killed by signal 9.\nStator is ready"):
        servers.stop()


@pytest.mark.long
@on_linux
def test_one_ends_with_its_parent_and_the_next_gets_another(servers):
    servers.start([])
    parent, server = family()

    os.kill(parent, signal.SIGKILL)

    wait_for(lambda: not is_running(server) or None, "its end")
    with pytest.raises(StatorFailed, match="that starts Stator has ended: it was killed"):
        servers.stop()
    assert answers(servers.start([]))
    servers.stop()
