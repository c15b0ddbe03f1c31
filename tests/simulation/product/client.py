"""The only ways into the simulated product: signed HTTP requests, and `stator cluster`."""

import asyncio
import re
from collections import defaultdict
from typing import Any, NamedTuple
from urllib.parse import urlencode

import orjson

from simulation.product.deployment import HTTP_PORT
from simulation.product.items import TINY
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.cli import cluster
from stator_node.cli.settings import ClusterSettings
from stator_node.processes.cluster_file import ClusterFileRefused

ADMINISTRATOR = AccessKey("AKIAADMINISTRATOR000", "a" * 40)
ANSWER_SECONDS = 70.0  # longer than any fault, and than the slowest transaction
RETRY_SECONDS = 0.5
# A request for one item that takes longer has waited for something other than its own work.
PROMPT_SECONDS, SMALL_BYTES = 2.0, 20_000
OF_ONE_ITEM = ("GetItem", "PutItem", "DeleteItem")
FORM_VERSIONS = {"iam": "2010-05-08", "sts": "2011-06-15"}
OF_STREAMS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")
# What a fault or a limit explains, so that the same request may be sent again.
TEMPORARY = re.compile(
    "Throttling|ProvisionedThroughputExceeded|TransactionConflict|TransactionInProgress"
    "|ReplicatedWriteConflict|KMS key|Signature (expired|not yet)"
)
# What anybody may ask of a pool whose restore has not opened it. It may need a recovery first.
BEFORE_OPENING = re.compile(r"(\w+:|Stator)?(Describe|List|Get|RecoverQuorum)")
RESENT = " resent"  # HTTP cannot mark an attempt as the stream does, so its id ends with this.
NO_SUPERVISOR = re.compile("nobody answers|refuses:|not answer|cluster.json|cannot be reached")


class Failed(Exception):
    """A request has not succeeded. The text begins with the error's name."""


class Refused(Failed):
    """The server has said no, and would say it again."""


class NotDone(Failed):
    """It has had no effect, and may succeed later."""


class Unknown(Failed):
    """It may have had its effect, or may still have it."""


class Unserved(NamedTuple):
    """A request that got a server error, no answer (`status` is None), or a late one (200)."""

    region: Any
    gateway: Any
    operation: str
    tables: set[str]
    began: float
    ended: float
    status: int | None
    text: str

    @property
    def late_at(self):
        return self.ended - PROMPT_SECONDS


class Client:
    def __init__(self, run):
        self._run = run
        self._idle = defaultdict(list)
        self.waiting = {}  # by task: when and why it last waited
        self.unserved = []
        self.avoided = []  # the gateways that get only the requests which are meant for them
        self.unanswered = []  # the requests under way
        self.first_used = {}  # by table: when one of its items was first asked for

    async def once(self, region, operation, body, *, gateway=None, port=HTTP_PORT, **signing):
        """Send one request, and return the answer's members. Raises Failed."""
        if "key" not in signing and not BEFORE_OPENING.match(operation):
            await self._until_open(region)
        if region.is_lost:
            raise Refused("the Region is lost")
        usable = [each for each in region.gateways if each not in self.avoided] or region.gateways
        gateway = gateway or self._run.world.random.choice(usable)
        request = self.encoded(region, operation, body, **signing)
        if operation in OF_ONE_ITEM:
            self.first_used.setdefault(body["TableName"], self._run.now)
        asked_at = self._run.now
        status, content = await self._noted_exchange(region, gateway, port, operation, request)
        if self._run.is_verbose:
            self._run.note(f"{gateway} {operation} {body!s:.300} -> {status} {content[:300]}")
        if content.startswith(b"<"):
            answer = dict(re.findall(r"<(\w+)>([^<]*)</", content.decode()))
        else:
            answer = orjson.loads(content or b"{}")
        if status < 300:
            region.outside.answered.append((operation.rpartition(":")[2], body.get("TableName")))
            if operation == "DescribeTable":
                self._run.statuses.saw(region, answer["Table"], asked_at, self._run.now)
            return answer
        name = answer.get("__type", answer.get("Code", str(status))).rpartition("#")[2]
        text = f"{name}: {answer.get('message') or answer.get('Message')} ({operation} in {region})"
        if status == 503 or TEMPORARY.search(text):
            raise NotDone(text)
        raise Unknown(text) if status >= 500 else Refused(text)

    async def _until_open(self, region):
        """The administrator changes nothing in a new pool but through the step that restores it."""
        while region.restorer not in (None, asyncio.current_task()) and not region.is_lost:
            await self.wait(f"a restore does not open {region}")

    async def call(
        self, region, operation, *, done_if=None, retry_if=None, check=lambda: None, **body
    ):
        """Send it until it is answered. Raises Refused.

        After an unknown outcome, a refusal that matches `done_if` means that it is done: None.
        One that matches `retry_if` is waited out.
        `check` is called after each attempt, and may raise Refused to end the call.
        """
        may_be_done = False
        while True:
            try:
                return await self.once(region, operation, body)
            except Refused as error:
                if retry_if is not None and re.search(retry_if, str(error)):
                    await self.wait(error)
                elif may_be_done and done_if is not None and re.search(done_if, str(error)):
                    return None
                else:
                    raise
            except Failed as error:
                may_be_done |= isinstance(error, Unknown)
                await self.wait(error)
            finally:
                check()

    async def wait(self, reason):
        self.waiting[asyncio.current_task()] = self._run.now, str(reason)
        await asyncio.sleep(RETRY_SECONDS)

    async def items(self, region, operation, **body):
        """Return the items of all pages of a Scan or Query."""
        found = []
        while True:
            page = await self.call(region, operation, **body)
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                return found
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    async def command(self, region, action, **members):
        """Run `stator cluster ACTION` beside each supervisor until one answers. Raises Refused."""
        while not region.is_lost:
            for each in region.processes("supervisor"):
                try:
                    return await cluster._ask(
                        ClusterSettings(each.directory, action, "", **members)
                    )
                except (cluster.NotDone, ClusterFileRefused) as error:
                    if not NO_SUPERVISOR.search(str(error)):
                        raise Refused(str(error)) from None
                    await self.wait(error)
        raise Refused("the Region is lost")

    def encoded(self, region, operation, body, key=ADMINISTRATOR, invocation=None, signed=None):
        service, _, name = operation.rpartition(":")
        method, target, content = "POST", "/", orjson.dumps(body).replace(TINY.encode(), b"1E-130")
        headers = {"host": region.name, "content-type": "application/json"}
        if service in FORM_VERSIONS:
            headers["content-type"] = "application/x-www-form-urlencoded"
            content = urlencode(
                {"Action": name, "Version": FORM_VERSIONS[service], **body}
            ).encode()
        elif service == "application-autoscaling":
            headers["content-type"] = "application/x-amz-json-1.1"
            headers["x-amz-target"] = f"AnyScaleFrontendService.{name}"
        elif service == "monitoring":
            headers["content-type"] = "application/x-amz-json-1.0"
            headers["x-amz-target"] = f"GraniteServiceVersion20100801.{name}"
        elif service == "lambda":
            method, _, path = name.partition(" ")
            target = f"/2015-03-31/event-source-mappings/{path}"
        else:
            headers["content-type"] = "application/x-amz-json-1.0"
            headers["x-amz-target"] = f"DynamoDB{'Streams' * (name in OF_STREAMS)}_20120810.{name}"
        if invocation:
            headers["amz-sdk-invocation-id"] = invocation
        scope = (
            (signed or region).name,
            (service or "dynamodb").encode(),
            self._run.node.clock.now(),
        )
        headers = with_signature(headers, content, key, *scope, method=method, target=target)
        lines = "".join(f"{header}: {value}\r\n" for header, value in headers.items())
        head = f"{method} {target} HTTP/1.1\r\n{lines}content-length: {len(content)}\r\n\r\n"
        return head.encode() + content

    async def _noted_exchange(self, region, gateway, port, operation, request):
        run, began = self._run, self._run.now

        def note(status, text):
            tables = set(re.findall(r"table\d+", request.decode()))
            request_of = region, gateway, operation, tables
            self.unserved.append(Unserved(*request_of, began, run.now, status, text))

        self.unanswered.append(request)
        try:
            status, content = await self._exchange(gateway, port, request)
        except Failed as error:
            note(None, str(error))
            raise
        finally:
            self.unanswered.remove(request)
        is_small = operation in OF_ONE_ITEM and len(request) + len(content) < SMALL_BYTES
        if status >= 500 and b"#OutcomeUnknown" not in content:  # The earlier attempt was noted.
            note(status, content.decode())
        elif status == 200 and is_small and run.now > began + PROMPT_SECONDS:
            note(status, "it is answered late")
        return status, content

    async def _exchange(self, gateway, port, request):
        life = gateway.node.loop
        idle = self._idle[life, port]
        while idle and idle[-1].stream.is_closing():
            idle.pop()
        if life.dead:
            await asyncio.sleep(0.001)
            raise NotDone(f"{gateway} does not run")
        try:
            connection = idle.pop() if idle else await connect(gateway.name, port)
        except OSError:
            raise NotDone(f"{gateway} does not listen") from None
        answer, until = connection.ask(request), self._run.now + ANSWER_SECONDS
        while not (answer.done() or life.dead):
            assert self._run.now < until, f"{gateway} never answers {request[:900]}"
            await asyncio.wait([answer], timeout=1)
        if not answer.done() or answer.result() is None:
            connection.stream.abort()
            raise Unknown(f"{gateway} has not answered")
        idle.append(connection)
        return answer.result()


async def connect(host, port):
    async with asyncio.timeout(1):
        return (await asyncio.get_running_loop().create_connection(_Connection, host, port))[1]


class _Connection(asyncio.Protocol):
    _answer = None

    def connection_made(self, stream):
        self.stream = stream

    def ask(self, request):
        """Return a future of the status and the body, or of None if the connection ends."""
        self._received, self._answer = bytearray(), asyncio.get_running_loop().create_future()
        if self.stream.is_closing():
            self._answer.set_result(None)
        self.stream.write(request)
        return self._answer

    def data_received(self, data):
        if self._answer is None or self._answer.done():
            return
        self._received += data
        if (end := self._received.find(b"\r\n\r\n")) >= 0:
            length = re.search(rb"(?i)content-length: (\d+)", self._received[:end])
            if len(self._received) >= end + 4 + int(length[1] if length else 0):
                self._answer.set_result(
                    (int(self._received[9:12]), bytes(self._received[end + 4 :]))
                )
                if b"Connection: close" in self._received[:end]:
                    self.stream.close()

    def connection_lost(self, _error):
        if self._answer is not None and not self._answer.done():
            self._answer.set_result(None)
