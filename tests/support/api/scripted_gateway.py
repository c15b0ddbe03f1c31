"""A gateway's end of the stream that does what a test tells it, for the tests of the client."""

from __future__ import annotations

import contextlib
import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

import grpc
import orjson

from stator_core.errors import DynamoDBError
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.client.sending import AsyncBase, BlockingBase

BREAK = "the stream breaks, and the call has no answer"
HOLD = "the call gets no answer"
FREEZE = "the stream says nothing more"


@dataclass
class SeenStream:
    peer: str
    metadata: dict[str, str]
    calls: list = field(default_factory=list)
    message_sizes: list[int] = field(default_factory=list)
    is_frozen: bool = False


class ScriptedGateway:
    """It echoes each request, unless `script` has something else: an error, or a word above."""

    def __init__(self, port=0):
        self.script = []
        self.calls = []
        self.streams = []
        self.greets = True
        self._server = grpc.server(
            ThreadPoolExecutor(64), options=[("grpc.max_receive_message_length", -1)]
        )
        exchange = grpc.stream_stream_rpc_method_handler(
            self._exchange, response_serializer=stream_pb2.AnswerBatch.SerializeToString
        )
        self._server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("stator.v1.CallStream", {"Exchange": exchange})]
        )
        self.port = self._server.add_insecure_port(f"127.0.0.1:{port}")
        self.address = f"127.0.0.1:{self.port}"
        self._server.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._server.stop(0).wait()

    def _exchange(self, messages, context):
        seen = SeenStream(context.peer(), dict(context.invocation_metadata()))
        seen.is_frozen = not self.greets
        self.streams.append(seen)
        outbox = queue.SimpleQueue()
        outbox.put([])
        threading.Thread(target=self._read, args=(messages, seen, outbox), daemon=True).start()
        while context.is_active():
            try:
                answers = outbox.get(timeout=0.2)
            except queue.Empty:
                answers = []
            if answers == BREAK:
                context.abort(grpc.StatusCode.UNAVAILABLE, "broken")
            if seen.is_frozen:
                continue
            if answers is None:
                return
            yield stream_pb2.AnswerBatch(answers=answers)

    def _read(self, messages, seen, outbox):
        with contextlib.suppress(grpc.RpcError):
            for message in messages:
                seen.message_sizes.append(len(message))
                batch = stream_pb2.SignedBatch.FromString(message).batch
                calls = stream_pb2.CallBatch.FromString(batch).calls
                answers = [self._answer(call, seen, outbox) for call in calls]
                outbox.put([answer for answer in answers if answer is not None])
        outbox.put(None)

    def _answer(self, call, seen, outbox):
        seen.calls.append(call)
        self.calls.append(call)
        step = self.script.pop(0) if self.script else None
        if isinstance(step, DynamoDBError):
            return stream_pb2.Answer(id=call.id, body=orjson.dumps(step.body()), is_error=True)
        if step == BREAK:
            outbox.put(BREAK)
        if step == FREEZE:
            seen.is_frozen = True
        return None if step else stream_pb2.Answer(id=call.id, body=call.request)


class BareClient(BlockingBase):
    """The client without its operations: bytes in, bytes out."""

    def ask(self, operation="GetItem", request=b"{}", seconds=None):
        return self._send(operation, {}, request, seconds)


class BareAsyncClient(AsyncBase):
    async def ask(self, operation="GetItem", request=b"{}", seconds=None):
        return await self._send(operation, {}, request, seconds)
