"""Stands before a server on loopback, with TLS and a check of credentials. A context manager."""

from __future__ import annotations

import base64
import hashlib
import http.client
import http.server
import re
import ssl
import threading
from contextlib import closing
from urllib.parse import parse_qsl

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

USER, PASSWORD = "indexer", "pass/word@of:the#tests"
KEY = Credentials("AKIAINDEXER0EXAMPLE", "secret-of-the-indexer", "token-of-the-indexer")
API_KEY = "id-of-the-key:secret-of-the-key"
REGION = "eu-west-1"
BODY_BYTES_MAX = 100_000


class Handler(http.server.BaseHTTPRequestHandler):
    def forward(self):
        proxy, body = self.server, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if (who := self.who(body)) is None:  # Like AWS, it quotes what it got.
            status, answer = 403, f'{{"message": "{self.headers["Authorization"]}"}}'.encode()
        elif proxy.refusal or len(body) > BODY_BYTES_MAX:
            status, answer = proxy.refusal or 413, b""
        else:
            proxy.served.add((who, self.path.partition("?")[0]))
            with closing(http.client.HTTPConnection("127.0.0.1", proxy.behind, timeout=60)) as it:
                kind = {"Content-Type": self.headers["Content-Type"]}
                it.request(self.command, self.path, body, kind)
                response = it.getresponse()
                status, answer = response.status, response.read()
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_POST = forward  # noqa: N815

    def who(self, body):
        """The user, or the service that botocore's signer finds the request signed for."""
        given = self.headers.get("Authorization", "")
        if given == "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode():
            return USER
        if given == "ApiKey " + base64.b64encode(API_KEY.encode()).decode():
            return "key"
        found = re.search(r"/(\w+)/aws4_request, SignedHeaders=(\S+), Signature=(\w+)", given)
        if not found or self.headers["X-Amz-Content-Sha256"] != hashlib.sha256(body).hexdigest():
            return None
        service, names, signature = found.groups()
        path, _, query = self.path.partition("?")
        signed = {name: self.headers[name] for name in names.split(";")}
        request = AWSRequest(
            self.command, f"https://any{path}", signed, body, dict(parse_qsl(query))
        )
        request.context["timestamp"] = self.headers["X-Amz-Date"]
        signer = SigV4Auth(KEY, service, REGION)
        text = signer.string_to_sign(request, signer.canonical_request(request))
        is_right = signer.signature(text, request) == signature
        return service if is_right and signed["x-amz-security-token"] == KEY.token else None

    def log_message(self, *_):
        pass


class GuardedProxy(http.server.ThreadingHTTPServer):
    """`served` has who got through to which path. A `refusal` is the status of every answer."""

    def __init__(self, behind: int, authority) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.behind, self.served, self.refusal = behind, set(), None
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(*authority.sign("proxy"))
        self.socket = context.wrap_socket(
            self.socket, server_side=True, do_handshake_on_connect=False
        )

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A client that does not trust the authority hangs up."""
