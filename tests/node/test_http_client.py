"""The blocking client returns every answer as it is, and raises OSError where there is none."""

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from stator_node.http_client import fetch

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


@contextmanager
def answering(answer):
    """Yields the URL of a server for one request, and a future of that request's first line."""

    def serve():
        with listener.accept()[0] as connection:
            request = connection.recv(65_536)
            connection.sendall(answer)
        return request.partition(b"\r\n")[0]

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        listener.settimeout(10)
        yield f"http://127.0.0.1:{listener.getsockname()[1]}", thread.submit(serve)


@pytest.fixture
def closed_url():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"


@pytest.mark.parametrize("status", [301, 307, 403, 500])
def test_a_redirect_or_refusal_is_returned(status):
    with answering(b"HTTP/1.1 %d No\r\nLocation: /other\r\n\r\nwhy" % status) as (url, _):
        found = fetch("GET", url, 10)

    assert (found.status, found.headers["location"], found.body) == (status, "/other", b"why")


def test_a_body_is_cut_at_the_limit():
    with answering(OK) as (url, _):
        assert fetch("GET", url, 10, bytes_max=4).body == b"hell"


@pytest.mark.parametrize("answer", [b"", b"SSH-2.0\r\n", OK[:-1]])
def test_a_broken_answer_raises(answer):
    with answering(answer) as (url, _), pytest.raises(OSError, match="its answer broke off"):
        fetch("GET", url, 10)


def test_the_error_of_the_socket_is_raised_itself(closed_url):
    with pytest.raises(ConnectionRefusedError):
        fetch("GET", closed_url, 10)


def test_no_file_is_read(tmp_path):
    (path := tmp_path / "file").touch()

    with pytest.raises(OSError, match="unknown url type"):
        fetch("GET", path.as_uri(), 10)


def test_a_proxy_is_used_only_on_request(closed_url, monkeypatch):
    monkeypatch.setenv("no_proxy", "")
    with answering(OK) as (proxy, first_line):
        monkeypatch.setenv("http_proxy", proxy)
        with pytest.raises(ConnectionRefusedError):
            fetch("GET", closed_url, 10)
        fetch("GET", f"{closed_url}/path", 10, uses_proxy=True)

    assert first_line.result() == f"GET {closed_url}/path HTTP/1.1".encode()
