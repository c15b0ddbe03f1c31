"""Stands between Stator and the test's S3 server, on loopback, and lets a test step in.

`before` and `after` are called around each request, in its thread. They may wait, or kill who sent
it. A status that they return is answered instead, and HANG_UP closes the connection.
"""

from __future__ import annotations

import contextlib
import http.client
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple
from urllib.parse import unquote

HANG_UP = -1
FRAMING = ("connection", "content-length", "transfer-encoding")


class Request(NamedTuple):
    method: str
    target: str
    deletes: str  # the XML of a DeleteObjects
    status: int = 0  # the store's answer, once it is there


def let_pass(_request):
    return None


class StoreProxy(ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, store_port):
        super().__init__(("127.0.0.1", 0), _Forwarder)
        self.store_port = store_port
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.before = self.after = let_pass
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Forwarder(BaseHTTPRequestHandler):
    def handle(self):
        with contextlib.suppress(ConnectionError):  # The sender was killed.
            super().handle()

    def forward(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        deletes = body.decode() if "?delete" in self.path else ""
        request = Request(self.command, unquote(self.path), deletes)
        if len(body) < length:
            return None
        if instead := self.server.before(request):
            return self.answer(instead)
        store = http.client.HTTPConnection("127.0.0.1", self.server.store_port, timeout=60)
        with contextlib.closing(store):
            store.request(self.command, self.path, body or None, dict(self.headers))
            response = store.getresponse()
            content = response.read()
        if instead := self.server.after(request._replace(status=response.status)):
            return self.answer(instead)
        return self.answer(response.status, response.getheaders(), content)

    def answer(self, status, headers=(), content=b""):
        if status == HANG_UP:
            return
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in FRAMING:
                self.send_header(name, value)
        self.send_header("Content-Length", dict(headers).get("Content-Length", len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward  # noqa: N815
