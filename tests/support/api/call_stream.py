"""A stream of calls as any client's generated stub drives it, with nothing done for the caller."""

from __future__ import annotations

import time
from typing import Any

import grpc.aio
import orjson

from stator_node.api.access_keys import AccessKey
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc import signing

METHOD = "/stator.v1.CallStream/Exchange"


def call_of(number: int, operation: str = "DescribeLimits", request: Any = None, **fields: Any):
    body = request if isinstance(request, bytes) else orjson.dumps(request or {})
    return stream_pb2.Call(id=number, operation=operation, request=body, **fields)


def signed_batch(calls, key: AccessKey | None = None, now: float | None = None) -> bytes:
    signed = stream_pb2.SignedBatch(batch=stream_pb2.CallBatch(calls=calls).SerializeToString())
    if key is not None:
        signed.date = signing.date_of(now or time.time())
        names = key.access_key_id, key.session_token or ""
        secret = key.secret_access_key
        signed.signature = signing.signature_of(secret, METHOD, signed.date, *names, signed.batch)
    return signed.SerializeToString()


def error_of(answer: stream_pb2.Answer) -> str | None:
    return orjson.loads(answer.body)["__type"].rpartition("#")[2] if answer.is_error else None


class RawStream:
    """`call` is gRPC's own. `messages` has those that were read, and had answers."""

    def __init__(self, channel: grpc.aio.Channel, key: AccessKey | None = None, metadata=()):
        if key is not None:
            metadata = (*metadata, (signing.ACCESS_KEY, key.access_key_id))
            if key.session_token:
                metadata = (*metadata, (signing.SESSION_TOKEN, key.session_token))
        decode = stream_pb2.AnswerBatch.FromString
        self.call = channel.stream_stream(METHOD, response_deserializer=decode)(metadata=metadata)
        self.key = key
        self.messages: list[stream_pb2.AnswerBatch] = []

    async def send(self, *calls: stream_pb2.Call) -> None:
        await self.call.write(signed_batch(calls, self.key))

    async def answers(self, count: int) -> list[stream_pb2.Answer]:
        answers: list[stream_pb2.Answer] = []
        while len(answers) < count:
            message = await self.call.read()
            if message.answers:
                self.messages.append(message)
                answers += message.answers
        return answers

    async def ask(self, *calls: stream_pb2.Call) -> list[stream_pb2.Answer]:
        """Send one batch, and return its answers in the order of their ids."""
        await self.send(*calls)
        return sorted(await self.answers(len(calls)), key=lambda answer: answer.id)

    async def until_ending(self) -> None:
        while not (await self.call.read()).is_ending:
            pass

    async def rest(self) -> tuple[list[stream_pb2.Answer], grpc.StatusCode]:
        """Read to the end. Return the answers on the way, and the status."""
        answers: list[stream_pb2.Answer] = []
        try:
            while (message := await self.call.read()) is not grpc.aio.EOF:
                answers += message.answers
        except grpc.aio.AioRpcError:
            pass
        return answers, await self.call.code()
