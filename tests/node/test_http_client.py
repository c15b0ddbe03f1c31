"""The blocking client returns every answer as it is, and raises OSError where there is none."""

import base64
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from stator_node.http_client import HttpClient, fetch

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


@contextmanager
def answering(answer):
    """Yields the URL of a server for one request, and a future of that request's lines."""

    def serve():
        with listener.accept()[0] as connection:
            request = connection.recv(65_536)
            connection.sendall(answer)
        return request.split(b"\r\n")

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
    with answering(OK) as (proxy, lines):
        monkeypatch.setenv("http_proxy", proxy)
        with pytest.raises(ConnectionRefusedError):
            fetch("GET", closed_url, 10)
        fetch("GET", f"{closed_url}/path", 10, uses_proxy=True)

    assert lines.result()[0] == f"GET {closed_url}/path HTTP/1.1".encode()


def test_a_host_in_no_proxy_is_asked_directly(closed_url, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setenv("http_proxy", closed_url)
    with answering(OK) as (url, _):
        assert fetch("GET", url, 10, uses_proxy=True).body == b"hello"


def test_a_tunnel_is_asked_for_with_the_proxys_password(closed_url, monkeypatch):
    monkeypatch.setenv("no_proxy", "")
    with answering(b"HTTP/1.1 407 No\r\n\r\n") as (proxy, lines):
        monkeypatch.setenv("https_proxy", proxy.replace("http://", "me:%40€@"))
        with pytest.raises(OSError, match=r"^Tunnel connection failed: 407 No$"):
            fetch("GET", closed_url.replace("http", "https"), 10, uses_proxy=True)

    assert any(each.endswith(base64.b64encode("me:@€".encode())) for each in lines.result())


def test_silence_raises_the_sockets_timeout():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(TimeoutError, match=r"^timed out$"):
            fetch("GET", url, 0.01)


def test_a_signed_url_is_neither_logged_nor_quoted(caplog):
    with answering(b"HTTP/1.1 200 OK\r\nno colon\r\n\r\n") as (url, _):
        fetch("GET", f"{url}/?secret", 10)
    with pytest.raises(OSError, match=r"^its URL is not valid$"):
        fetch("GET", f"{url}x/?secret", 10)

    assert "secret" not in caplog.text


def test_a_client_keeps_its_connection():
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        listener.settimeout(10)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        client = HttpClient(url, uses_proxy=False, timeout=10)
        answers = [thread.submit(client.send, "GET", None, {}) for _ in range(2)]
        with listener.accept()[0] as connection:
            for answer in answers:
                assert connection.recv(65_536)
                connection.sendall(OK)
                assert answer.result().body == b"hello"
