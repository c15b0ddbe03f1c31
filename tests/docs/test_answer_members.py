"""Real answers have every member of botocore's output shapes, but those of docs/differences.md."""

import json
import re
import secrets
import threading
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from docs.answer_tour import HERE, MODELS, REGIONS, STOPS, Tour
from docs.pages import ROOT, table_rows
from stator_node.client import types
from stator_node.client.codec import answer_of
from support.api.through_client import check_type
from support.blackbox import Connection
from support.linked_regions import regions_flag

JSON_TYPES = {"structure": dict, "map": dict, "list": list, "string": str, "blob": str}
JSON_TYPES |= {"boolean": bool, "integer": int, "long": int}


class Kinesis(BaseHTTPRequestHandler):
    """Says that every stream exists, unless it is called `absent`."""

    def do_POST(self):
        is_absent = b"absent" in self.rfile.read(int(self.headers["Content-Length"]))
        found = b'{"StreamDescriptionSummary":{}}'
        body = b'{"__type":"ResourceNotFoundException"}' if is_absent else found
        self.send_response(400 if is_absent else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def kinesis_url(monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "test")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "test")
    with ThreadingHTTPServer(("127.0.0.1", 0), Kinesis) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def tour(tmp_path, start_stator, kinesis_url):
    for name in ("key", "key.own", "key.other"):
        (tmp_path / name).write_text(secrets.token_hex(32))
    options = regions_flag(*REGIONS), f"--encryption-key={tmp_path / 'key'}", "--enforce-capacity"
    options += "--test-clock", "--ttl-round-seconds=0.1", f"--kinesis-endpoint={kinesis_url}"
    servers = [start_stator(f"--region={it}", *options, data=tmp_path / it) for it in REGIONS]
    (bucket := tmp_path / HERE / "buckets" / "files").mkdir(parents=True)
    with closing(Connection(servers[0].url)) as connection:
        yield Tour(connection, bucket, tmp_path / "key.own")


def members_in(shape, value):
    """Yield (structure, member) for all that a value has, and check its types and enumerations."""
    assert isinstance(value, JSON_TYPES.get(shape.type_name, int | float)), (shape.name, value)
    if shape.type_name == "structure":
        for name, inner in value.items():
            if name in shape.members:
                yield shape.name, name
                yield from members_in(shape.members[name], inner)
    elif shape.type_name == "list":
        for each in value:
            yield from members_in(shape.member, each)
    elif shape.type_name == "map":
        for each in value.values():
            yield from members_in(shape.value, each)
    elif shape.type_name == "string" and shape.enum:
        assert value in shape.enum, shape.name


def lacking(shape, seen, visited):
    """Yield the members that no answer had, without those inside them."""
    while shape.type_name in ("list", "map"):
        shape = shape.member if shape.type_name == "list" else shape.value
    if shape.type_name == "structure" and shape.name not in visited:
        visited.add(shape.name)
        for name, inner in shape.members.items():
            if (shape.name, name) in seen:
                yield from lacking(inner, seen, visited)
            else:
                yield shape.name, name


@pytest.mark.long
def test_every_member_of_an_answer_is_sent_or_is_on_the_page(tour):
    for stop in STOPS:
        stop(tour)

    for operation, answer in tour.answers:  # The Python client's types must know them too.
        decoded = answer_of(operation.name, json.dumps(answer).encode())
        check_type(decoded, getattr(types, f"{operation.name}Response"), operation.name)
    answered = [(it.output_shape, answer) for it, answer in tour.answers if it.output_shape]
    seen = {member for each in answered for member in members_in(*each)}
    shapes = [it.operation_model(name).output_shape for it in MODELS for name in it.operation_names]
    missing = {member for each in filter(None, shapes) for member in lacking(each, seen, set())}
    page = (ROOT / "docs" / "differences.md").read_text(encoding="utf-8")
    assert missing == {
        (structure, name)
        for names, structure, _reason in table_rows(page, "never sent")
        for name in re.findall(r"`(\w+)`", names)
    }
