"""What is fuzzed: each target takes any bytes, and raises only when something is wrong.

A target turns the bytes into what a client can send to one parser of Stator and hands it over. The
parser may answer or refuse (a DynamoDBError, or the refusal that its module documents); anything
else that it raises is a finding, and so is a broken promise that a target asserts. `run.py` drives
the targets with atheris, the tests beside it with hypothesis. `SEEDS` are inputs that reach deep.
"""

from __future__ import annotations

import contextlib
import copy
from collections.abc import Callable, Iterable
from random import Random
from typing import Any

import orjson
from google.protobuf.message import DecodeError

from fuzz import batches, dax, links, policies, seeds, statements, vectors
from fuzz.mutation import mutate
from fuzz.world import ACCOUNT, ITEMS, InMemoryServer, run
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    SerializationException,
    ValidationException,
)
from stator_core.model.expressions.evaluate import compile_condition
from stator_core.model.expressions.key_condition import compile_key_condition
from stator_core.model.expressions.projection import compile_projection
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.expressions.update import compile_update
from stator_core.model.formats.item_format import Damaged, read
from stator_core.model.tables.table import KeyAttribute, KeySchema
from stator_core.model.values.item import validate_item
from stator_node.api.access_key_forms import parse_file
from stator_node.api.access_keys import AccessKeys, AccessKeysRefused
from stator_node.api.grpc.contract import OPERATIONS, Operation
from stator_node.api.grpc.long_answer import LongAnswer
from stator_node.api.grpc.wire import ValueCount, layout_of
from stator_node.api.grpc.writers import writer_of
from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.parser import Refused, RequestParser
from stator_node.api.http.request import NotAnOperation, RequestReader
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.client import NotInContract
from stator_node.client.codec import request_of
from stator_node.memory import ManualClock
from support.api.unary_json import members_of, serialized

Target = Callable[[bytes], None]
JSON_NESTING_MAX = 120  # of what the converters are given: Python's own stack is not the subject

NAMES = {"#n": "c", "#o": "n"}
VALUES: dict[str, Any] = {
    ":v": {"N": "1"},
    ":w": {"S": "x"},
    ":p": {"S": "p"},
    ":t": {"S": "N"},
    ":s": {"SS": ["u"]},
    ":l": {"L": [{"N": "2"}]},
    ":b": {"B": "YQ=="},
    ":m": {"M": {"n": {"S": "o"}}},
}
SCHEMAS = (
    KeySchema((KeyAttribute("pk", "S"),), (KeyAttribute("sk", "N"),)),
    KeySchema((KeyAttribute("pk", "S"),), ()),
)
OPERATION_NAMES = tuple(sorted(OPERATIONS))
REQUEST = (
    b"POST / HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-amz-json-1.0\r\n"
    b"X-Amz-Target: DynamoDB_20120810.PutItem\r\nX-Amz-Date: 20270115T080000Z\r\n"
    b"Authorization: AWS4-HMAC-SHA256 Credential=AKIA/20270115/eu-west-2/dynamodb/aws4_request, "
    b"SignedHeaders=host;x-amz-date, Signature=" + b"0" * 64 + b"\r\n"
)


def check_error(error: DynamoDBError) -> None:
    """A client's mistake, not ours, and one that can be written down."""
    assert not isinstance(error, InternalServerError)
    assert orjson.dumps(error.body())
    assert error.message != ""


def check_text(text: str) -> None:
    assert text, "a refusal without a reason"


# ---------------------------------------------------------------------------------- the HTTP server


class Requests:
    """The sink of a parser: reads each request as the server does, and notes what came of it."""

    def __init__(self, reader: RequestReader) -> None:
        self._reader = reader
        self.noted: list[Any] = []

    def request_received(
        self, method: bytes, url: bytes, headers: Any, body: Any, keep_alive: bool
    ) -> None:
        self.noted.append((method, url, dict(headers), bytes(body), keep_alive))
        try:
            operation, document, _ = self._reader.read(method, url, headers, body)
            self.noted.append((operation, document))
        except DynamoDBError as error:
            check_error(error)
            self.noted.append(error.body())
        except NotAnOperation as other:
            self.noted.append(other.answer.status)

    def continue_expected(self) -> None:
        self.noted.append("continue")


def _verifier(*, any_key: bool) -> SignatureVerifier:
    keys = AccessKeys.any_key() if any_key else AccessKeys.from_environment("AKIA:secret")
    return SignatureVerifier(keys, ManualClock(1_800_000_000.0), account=ACCOUNT)


_LIMITS = HttpLimits()
_READERS = tuple(
    RequestReader(
        {"PutItem", "ListTables", "GetRecords"},
        _verifier(any_key=any_key).verify,
        "eu-west-2",
        _LIMITS,
    )
    for any_key in (True, False)
)


def _parse(data: bytes, slice_bytes: int, reader: RequestReader) -> list[Any]:
    sink = Requests(reader)
    parser = RequestParser(sink, _LIMITS)
    try:
        for start in range(0, len(data), slice_bytes):
            parser.feed(data[start : start + slice_bytes])
    except Refused as refused:
        sink.noted.append(refused.answer.status)
    parser.close()
    return sink.noted


def http(data: bytes) -> None:
    """Bytes of a connection: refused or read, and the same however the network cuts them."""
    if not data:
        return
    reader, slice_bytes, stream = _READERS[data[0] & 1], 1 + data[0] // 2, data[1:8_001]
    assert _parse(stream, slice_bytes, reader) == _parse(stream, len(stream) + 1, reader)


def signature(data: bytes) -> None:
    """A query string and header lines: nobody without the secret gets in."""
    query, *lines = data.split(b"\n")
    pairs = (line.partition(b":") for line in lines)
    headers = {name.strip().lower(): value.strip() for name, _, value in pairs}
    for any_key in (True, False):
        try:
            caller = _verifier(any_key=any_key).verify(b"POST", b"/?" + query, headers, b"{}")
        except DynamoDBError as error:
            check_error(error)
            continue
        assert any_key, f"{caller} signed nothing"


def access_keys(data: bytes) -> None:
    """The text of a key file."""
    try:
        parse_file(data.decode("utf-8", "replace"), "keys")
    except AccessKeysRefused as refused:
        check_text(str(refused))


# ----------------------------------------------------------------------------------- expressions


def condition(data: bytes) -> None:
    """ConditionExpression and FilterExpression."""
    text = data.decode("utf-8", "replace")
    for parameter in ("ConditionExpression", "FilterExpression"):
        try:
            compiled = compile_condition(text, parameter, _substitutions())
        except ValidationException as error:
            check_error(error)
            continue
        for content in (None, {}, *ITEMS):
            try:
                assert compiled.matches(content) in (True, False)
            except ValidationException as error:
                check_error(error)


def key_condition(data: bytes) -> None:
    """KeyConditionExpression."""
    try:
        clauses = compile_key_condition(data.decode("utf-8", "replace"), _substitutions())
    except ValidationException as error:
        check_error(error)
        return
    for schema in SCHEMAS:
        try:
            clauses.resolve(schema)
        except ValidationException as error:
            check_error(error)


def update(data: bytes) -> None:
    """UpdateExpression: the item before is left alone, the item after is canonical."""
    try:
        compiled = compile_update(data.decode("utf-8", "replace"), _substitutions())
    except ValidationException as error:
        check_error(error)
        return
    compiled.request_charge()
    for before in (None, *ITEMS):
        key = {name: (before or ITEMS[0])[name] for name in ("pk", "sk")}
        was = copy.deepcopy(before)
        try:
            compiled.check_keys(key)
            after = compiled.apply(before, key)
        except ValidationException as error:
            check_error(error)
            continue
        finally:
            assert before == was, "an update changed the item that it read"
        compiled.updated(before)
        compiled.updated(after)
        if after is not None:
            written = orjson.dumps(after)
            try:
                validate_item(after)
            except ValidationException:
                continue  # Too deep: the request refuses it.
            assert orjson.dumps(after) == written, "an update left an uncanonical value"


def projection(data: bytes) -> None:
    """ProjectionExpression."""
    try:
        compiled = compile_projection(data.decode("utf-8", "replace"), _substitutions())
    except ValidationException as error:
        check_error(error)
        return
    for content in ITEMS:
        projected = compiled.project(content)
        assert compiled.project(projected).keys() <= content.keys()


def _substitutions() -> Substitutions:
    body = {
        "ExpressionAttributeNames": dict(NAMES),
        "ExpressionAttributeValues": copy.deepcopy(VALUES),
    }
    return Substitutions.parse(body, Layer.NEW)


# --------------------------------------------------------------------------------------- requests


def requests(data: bytes) -> None:
    """A JSON list of [operation, body] pairs, one after the other on one server."""
    try:
        sequence = orjson.loads(data)
    except orjson.JSONDecodeError:
        return
    if isinstance(sequence, list):
        play(sequence)


def play(sequence: list[Any]) -> None:
    """Execute what of the list is a request, and check what it left behind."""
    run(_play(sequence[:8]))


async def _play(sequence: list[Any]) -> None:
    world = InMemoryServer()
    try:
        for pair in sequence:
            match pair:
                case [str(operation), dict(body)] if operation in world.router.operations:
                    # As bytes arrive: nothing is shared with the list, nothing but JSON.
                    await world.execute(operation, orjson.loads(orjson.dumps(body)))
                    await world.rest()
        world.check()
    finally:
        await world.close()


# --------------------------------------------------------------------------------- the gRPC server


def message(data: bytes) -> None:
    """Bytes of a request message: what they say can be said again, and is answered."""
    if not data:
        return
    operation = OPERATIONS[OPERATION_NAMES[data[0] % len(OPERATION_NAMES)]]
    with contextlib.suppress(SerializationException, ValidationException):
        list(ValueCount(data[1:], layout_of(operation.request.DESCRIPTOR), len(data)).steps())
    try:
        received = operation.request.FromString(data[1:])
    except DecodeError:
        return
    body = members_of(received)
    # Not at once the same: a number that is no choice of the contract becomes a text, for the core
    # to refuse, and the contract cannot say that text.
    once = _again(operation, body)
    assert _again(operation, once) == once
    play([[operation.name, body]])


def _again(operation: Operation, body: dict[str, Any]) -> dict[str, Any]:
    return members_of(operation.request.FromString(serialized(operation.request, body)))


def members(data: bytes) -> None:
    """Any JSON as a request of the client. What that accepts is written alike in steps."""
    try:
        document = orjson.loads(data[1:])
    except orjson.JSONDecodeError:
        return
    if not isinstance(document, dict) or _depth(document) > JSON_NESTING_MAX:
        return
    operation = OPERATIONS[OPERATION_NAMES[data[0] % len(OPERATION_NAMES)]]
    try:
        _, body = request_of(operation.name, document)
    except NotInContract as refused:
        check_text(str(refused))
        return
    writing = LongAnswer(body, writer_of(operation.request.DESCRIPTOR))
    list(writing.steps())
    assert writing.serialized == serialized(operation.request, orjson.loads(body))


def _depth(document: Any) -> int:
    if isinstance(document, dict):
        return 1 + max(map(_depth, document.values()), default=0)
    if isinstance(document, list):
        return 1 + max(map(_depth, document), default=0)
    return 0


# ---------------------------------------------------------------------------------------- storage


def stored_item(data: bytes) -> None:
    """Bytes found under a key: whole, or Damaged."""
    try:
        read(b"key", data)
    except Damaged as damaged:
        check_text(str(damaged))


TARGETS: dict[str, Target] = {
    target.__name__: target
    for target in (
        http,
        signature,
        access_keys,
        condition,
        key_condition,
        update,
        projection,
        statements.statement,
        policies.policy,
        requests,
        message,
        members,
        batches.signed_batch,
        batches.call_batch,
        stored_item,
        links.packed_frames,
        dax.dax_frames,
        dax.dax_requests,
        vectors.search_request,
        vectors.saved_links,
    )
}
# Targets whose input is JSON behind so many bytes: they are mutated as JSON.
JSON_STARTS_AT = {"requests": 0, "members": 1, "search_request": 0}


def mutated(target: str, data: bytes, random: Random) -> bytes:
    """Another input of a JSON target."""
    start = JSON_STARTS_AT[target]
    try:
        document = orjson.loads(data[start:])
    except orjson.JSONDecodeError:
        document = random.choice(seeds.SEQUENCES) if start == 0 else {}
    prefix = data[:start] if random.random() < 0.9 else random.randbytes(start)
    try:
        return prefix + orjson.dumps(mutate(document, random))
    except TypeError, orjson.JSONEncodeError:  # too deep, or an integer over 64 bits
        return data


def _message(operation: str, body: dict[str, Any]) -> bytes:
    return _choice(operation) + serialized(OPERATIONS[operation].request, body)


def _choice(operation: str) -> bytes:
    return bytes([OPERATION_NAMES.index(operation)])


def _http_seeds() -> Iterable[bytes]:
    chunked = b"Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\nT: x\r\n\r\n"
    expecting = b"Expect: 100-continue\r\nContent-Encoding: gzip\r\nContent-Length: 2\r\n\r\n{}"
    yield b"\x80" + REQUEST + b"Content-Length: 2\r\n\r\n{}"
    yield b"\x09" + REQUEST + chunked
    yield b"\x80GET / HTTP/1.1\r\nHost: a\r\n\r\nOPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"
    yield b"\x80" + REQUEST + expecting


QUERY_SIGNATURE = (
    b"X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a%2Fb%2Fc%2Fd%2Fe&X-Amz-Signature=0"
    b"&X-Amz-SignedHeaders=host&X-Amz-Date=20270115T080000Z&X-Amz-Expires=5\nhost: a"
)
HEADER_SIGNATURE = (
    b"\nauthorization: AWS4-HMAC-SHA256 Credential=AKIA/20270115/r/dynamodb/aws4_request, "
    b"SignedHeaders=host, Signature=0\ndate: Fri, 15 Jan 2027 08:00:00 GMT\nhost: a"
)
KEY_FILE = (
    b'[{"AccessKeyId": "A", "SecretAccessKey": "s", "SessionToken": "t", '
    b'"Expiration": "2027-01-01T00:00:00Z"}]'
)
_ALL = [(name, body) for name in seeds.BODIES if name in OPERATIONS for body in seeds.BODIES[name]]
SEEDS: dict[str, list[bytes]] = {
    "http": list(_http_seeds()),
    "signature": [b"\n" + REQUEST.replace(b"\r", b""), QUERY_SIGNATURE, HEADER_SIGNATURE],
    "access_keys": [b"# a comment\nAKIA secret\n", KEY_FILE],
    "condition": [text.encode() for text in seeds.CONDITIONS],
    "key_condition": [text.encode() for text in seeds.KEY_CONDITIONS],
    "update": [text.encode() for text in seeds.UPDATES],
    "projection": [text.encode() for text in seeds.PROJECTIONS],
    "statement": statements.SEEDS,
    "policy": policies.SEEDS,
    "requests": [orjson.dumps(sequence) for sequence in seeds.SEQUENCES],
    "message": [_message(operation, body) for operation, body in _ALL],
    "members": [_choice(operation) + orjson.dumps(body) for operation, body in _ALL],
    "signed_batch": batches.SIGNED,
    "call_batch": batches.BATCHES,
    "stored_item": [b"\0" * 40],
    "dax_frames": [b"\0" + each for each in dax.REQUESTS],
    "packed_frames": links.SEEDS,
    "dax_requests": dax.REQUESTS,
    "search_request": vectors.SEARCHES,
    "saved_links": vectors.SAVED,
}
assert SEEDS.keys() == TARGETS.keys()
