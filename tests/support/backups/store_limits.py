"""What each supported store says of its writes, and a server on loopback that behaves so.

- S3 answers 409 ConditionalRequestConflict to a conditional write beside another change of its
  name. That asks for a retry, and the name may be free. One request deletes at most 1,000 objects.
- R2 and Google Cloud Storage take one change of a name in a second, and answer 429 to more.
- Azure answers 409 BlobAlreadyExists, or 412, where the others answer 412.
- Azure with a hierarchical namespace lists `/` before all other characters.
- A name has at most 1,024 bytes, and a page of a listing may be short.
"""

import contextlib
import http.server
import math
import re
import threading
import time
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import parse_qsl, unquote

from stator_node.engine.object_store.settings import beside

NAME_BYTES_MAX = 1024
DELETIONS_MAX = 1000
PAGE_NAMES = 2
DATE = "Thu, 01 Jan 2026 00:00:00 GMT"
CREDENTIALS = {
    "AWS_ACCESS_KEY_ID": "id",
    "AWS_SECRET_ACCESS_KEY": "secret",
    "GOOGLE_BEARER_TOKEN": "token",
    "AZURE_STORAGE_ACCOUNT_NAME": "account",
    "AZURE_STORAGE_ACCOUNT_KEY": "a2V5",
}


class Limits(NamedTuple):
    scheme: str
    name_seconds: float = 0  # between two changes of one name
    taken: tuple = (412, "PreconditionFailed")
    busy: tuple = (429, "SlowDown")
    slash: str = "/"  # the character as which a listing sorts it


STORES = {
    "S3": Limits("s3", busy=(409, "ConditionalRequestConflict")),
    "R2": Limits("s3", 1),
    "Google": Limits("gs", 1),
    "Azure": Limits("az", taken=(409, "BlobAlreadyExists"), busy=(503, "ServerBusy")),
    "Azure with 412": Limits("az", taken=(412, "ConditionNotMet"), busy=(503, "ServerBusy")),
}


class NameLimit:
    """Says which changes a store refuses. The next `conflicts` meet another change, which fails."""

    def __init__(self, seconds, now):
        self.conflicts = self.refused = 0
        self._seconds, self._now, self._changed_at = seconds, now, {}

    def refuses(self, name):
        now = self._now()
        if self.conflicts or now - self._changed_at.get(name, -math.inf) < self._seconds:
            self.conflicts, self.refused = max(0, self.conflicts - 1), self.refused + 1
            return True
        self._changed_at[name] = now
        return False


class Refusal(Exception):
    """Its arguments are the status and the code."""


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        path, _, query = self.path.partition("?")
        self.query, self.objects = dict(parse_qsl(query)), self.server.objects
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.sent = {"ETag": '"tag"', "Last-Modified": DATE}
        try:
            status, body = getattr(self, self.command.lower())(_name_in(path))
        except Refusal as refusal:
            status, body = refusal.args[0], f"<Error><Code>{refusal.args[1]}</Code></Error>"
        body = body if isinstance(body, bytes) else body.encode()
        self.send_response(status)
        for header in (self.sent | {"Content-Length": len(body)}).items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer  # noqa: N815

    def log_message(self, *_):
        pass

    def admit(self, name):
        if len(name.encode()) > NAME_BYTES_MAX:
            raise Refusal(400, "KeyTooLongError")
        if self.server.names.refuses(name):
            raise Refusal(*self.server.limits.busy)

    def put(self, name):
        self.admit(name)
        if_absent = self.headers["If-None-Match"] or self.headers["x-goog-if-generation-match"]
        if if_absent and name in self.objects:
            raise Refusal(*self.server.limits.taken)
        self.objects[name] = self.body
        return 200, ""

    def head(self, name):
        if name not in self.objects:
            raise Refusal(404, "NoSuchKey")
        return 200, self.objects[name]

    def get(self, name):
        return self.head(name) if name else (200, self.page())

    def delete(self, name):
        self.admit(name)
        self.head(name)
        del self.objects[name]
        return 204, ""

    def post(self, _):
        if self.server.limits.scheme == "az":
            return self.delete_blob()
        names = re.findall("<Key>(.*?)</Key>", self.body.decode())
        if len(names) > DELETIONS_MAX:
            raise Refusal(400, "MalformedXML")
        for name in names:
            self.admit(name)
        for name in names:
            self.objects.pop(name, None)
        deleted = "".join(f"<Deleted><Key>{name}</Key></Deleted>" for name in names)
        return 200, f"<DeleteResult>{deleted}</DeleteResult>"

    def delete_blob(self):
        """obstore sends each deletion as a batch of one."""
        (path,) = re.findall(r"DELETE (\S+)", self.body.decode())
        is_missing = self.objects.pop(_name_in(path), None) is None
        self.sent["Content-Type"] = "multipart/mixed; boundary=part"
        status = "404 The specified blob does not exist." if is_missing else "202 Accepted"
        return 202, f"--part\r\nContent-ID: 0\r\n\r\nHTTP/1.1 {status}\r\n\r\n--part--\r\n"

    def page(self):
        asked = lambda *members: max(self.query.get(each, "") for each in members)
        after, first = asked("start-after", "continuation-token", "marker"), asked("startFrom")
        rank = lambda name: name.replace("/", self.server.limits.slash)
        names = sorted((it for it in self.objects if it.startswith(asked("prefix"))), key=rank)
        names = [it for it in names if rank(it) > rank(after) and rank(it) >= rank(first)]
        sizes = {name: len(self.objects[name]) for name in names[:PAGE_NAMES]}
        token = names[PAGE_NAMES - 1] if names[PAGE_NAMES:] else ""
        return (_page_of_azure if self.server.limits.scheme == "az" else _page_of_s3)(sizes, token)


def _name_in(path):
    return unquote(path[1:].partition("/")[2])


def _page_of_s3(sizes, token):
    listed = "".join(
        f"<Contents><Key>{name}</Key><Size>{size}</Size>"
        "<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
        for name, size in sizes.items()
    )
    more = token and f"<NextContinuationToken>{token}</NextContinuationToken>"
    return f"<ListBucketResult>{listed}{more}</ListBucketResult>"


def _page_of_azure(sizes, token):
    listed = "".join(
        f"<Blob><Name>{name}</Name><Properties><Last-Modified>{DATE}</Last-Modified>"
        f"<Content-Length>{size}</Content-Length><Content-Type>a/b</Content-Type>"
        "</Properties></Blob>"
        for name, size in sizes.items()
    )
    more = token and f"<NextMarker>{token}</NextMarker>"
    return f"<EnumerationResults><Blobs>{listed}</Blobs>{more}</EnumerationResults>"


@contextlib.contextmanager
def limited_store(store, folder):
    """Yield a server whose buckets all hold its `objects`. Its `settings` lead to it."""
    for name, value in CREDENTIALS.items():
        (folder / name).write_text(value)
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.limits, server.objects = STORES[store], {}
        server.names = NameLimit(server.limits.name_seconds, time.monotonic)
        server.url = f"http://127.0.0.1:{server.server_port}"
        where = {"archive": f"{server.limits.scheme}://archive", "endpoint": server.url}
        server.settings = replace(beside(folder), credentials=folder, **where)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
