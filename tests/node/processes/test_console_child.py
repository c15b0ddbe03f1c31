"""`stator local --console-port`: a console beside every kind of server, and never in its way."""

import re
import socket
import subprocess

import pytest

from stator_node.cli.commands import parse
from stator_node.processes.console_child import words_of
from support.blackbox import READY, ROOT, Stator, boto3_client, free_port, wait_for
from support.console.closed_console import console_of
from support.console.console_visitor import Visitor
from support.machine.certificates import Authority


def test_it_listens_where_its_server_does_but_never_plainly_beside_tls():
    def console(*words):
        local = parse(["local", "--host=0.0.0.0", "--console-port=7", "--region=r", *words])
        return parse(words_of(local, "https://127.0.0.1:1"))

    plain, secured = console(), console("--https-certificate=/c", "--https-key=/k")

    assert (plain.host, plain.port, plain.region, plain.with_parent) == ("0.0.0.0", 7, "r", True)
    assert (secured.host, str(secured.endpoint_certificate)) == ("127.0.0.1", "/c")


@pytest.mark.parametrize(
    "given,ports",
    [("", [8003]), ("PORT=0", [0]), ("CONSOLE=0", []), ("PORT=9000 REGIONS=2", [9003])],
)
def test_make_run_gives_its_server_one(given, ports, tmp_path):
    (tmp_path / "stator").write_text('echo "$@"')
    words = ["make", "--silent", "--old-file=.venv/installed", "run", f"BIN=sh {tmp_path}"]
    words += given.split()

    printed = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=True).stdout

    assert sorted(map(int, re.findall(r"--console-port (\d+)", printed))) == ports


def is_closed(url):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(url.rpartition(":")[2]))) != 0 or None


@pytest.mark.long
def test_it_follows_the_ready_line_trusts_its_server_and_ends_at_kill_9(start_stator, tmp_path):
    certificate, key = Authority(tmp_path, "unknown").sign("own")
    tls = f"--https-certificate={certificate}", f"--https-key={key}"
    regions = "--region=eu-west-1", f"--regions=eu-west-1=127.0.0.1:{free_port()}"
    server = start_stator("--console-port=0", "--strict", *tls, *regions)
    url = console_of(server)

    assert READY.search(server.written).start() < server.written.index("The console is at")
    assert re.search("eu-west-1.*is one process", Visitor(url).get("/pool").text)

    server.kill()
    wait_for(lambda: is_closed(url), "the console's end")


@pytest.mark.long
def test_a_taken_port_names_the_flag_and_clients_are_served(start_stator):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        server = start_stator(f"--console-port={taken.getsockname()[1]}")
        wait_for(lambda: "served without it" in server.written or None, "the warning")

    assert "choose one with --console-port" in server.written
    assert boto3_client(server.url).list_tables()["TableNames"] == []
    assert server.stop() == 0


@pytest.mark.long
def test_a_server_without_it_imports_nothing_of_it(tmp_path):
    server = Stator(tmp_path)
    server.environment = {"PYTHONPROFILEIMPORTTIME": "1"}

    assert server.start().stop() == 0

    assert "stator_node.processes.serving" in server.written
    assert re.findall(r"(?:features|processes)\.console|jinja2", server.written) == []
