"""Printing never stops the work, and prints addresses that can be pasted."""

import os
import subprocess
import sys
from urllib.parse import urlsplit

import pytest

from stator_node.printing import host_and_port
from stator_node.processes.node_processes import READY


@pytest.mark.parametrize("host", ["::1", "127.0.0.1", "localhost"])
def test_an_address_is_read_back_as_it_was(host):
    address = host_and_port(host, 80)

    assert urlsplit(f"http://{address}").hostname == host
    assert READY.match(f"Stator node n is ready on {address}").groups() == ("n", host, "80")


@pytest.mark.long
def test_a_server_names_a_folder_that_its_output_has_no_letters_for(tmp_path):
    words = [sys.executable, "-m", "stator_node", "local", "--port=0", "--grpc-port=0"]
    words += ["--folder", tmp_path / "\u6570"]
    environment = {**os.environ, "PYTHONIOENCODING": "latin-1"}
    with subprocess.Popen(words, env=environment, stdout=subprocess.PIPE) as server:
        try:
            assert rb"\u6570" in server.stdout.readline()
        finally:
            server.terminate()
    assert server.returncode == 0


def test_what_nobody_reads_goes_to_the_log():
    reading, writing = os.pipe()
    os.close(reading)
    words = [sys.executable, "-c", "from stator_node.printing import announce; announce('ready')"]
    done = subprocess.run(words, stdout=writing, stderr=subprocess.PIPE, check=False)
    os.close(writing)

    assert (done.returncode, done.stderr) == (0, b"cannot print (Broken pipe): ready\n")
