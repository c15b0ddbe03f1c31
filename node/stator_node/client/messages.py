"""Writes and signs the messages of a stream, and reads its answers."""

from __future__ import annotations

import math
from typing import Final

from stator_core import errors
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc import signing
from stator_node.client.calls import STALE_CREDENTIALS, Call, Failure
from stator_node.client.codec import error_of
from stator_node.client.credentials import Credentials, Identity

METHOD: Final = "/stator.v1.CallStream/Exchange"
ATTEMPT_SECONDS_MAX: Final = 60.0  # No gateway waits longer.
UNANNOUNCED_BYTES_MAX: Final = 256 * 1024


def write_batch(
    calls: list[tuple[int, Call]],
    key: Credentials | None,
    now: float,
    wall_now: float,
    next_bytes: int = 0,
) -> bytes:
    batch = stream_pb2.CallBatch()
    for call_id, call in calls:
        batch.calls.add(
            id=call_id,
            operation=call.operation,
            request=call.request,
            timeout_milliseconds=math.ceil(1_000 * min(call.deadline - now, ATTEMPT_SECONDS_MAX)),
            invocation_id=call.invocation_id,
            is_resent=call.is_in_doubt,
            traceparent=call.traceparent,
        )
    data = batch.SerializeToString()
    date = signature = ""
    if key is not None:
        date = signing.date_of(wall_now)
        signature = signing.signature_of(
            key.secret_access_key, METHOD, date, key.access_key_id, key.session_token or "", data
        )
    signed = stream_pb2.SignedBatch(
        batch=data, date=date, signature=signature, next_bytes=next_bytes
    )
    message: bytes = signed.SerializeToString()
    return message


def read_answers(
    message: bytes, identity: Identity, *, is_renewable: bool
) -> tuple[list[tuple[int, bytes | Failure]], bool]:
    """Return the outcomes by their calls' ids, and whether the gateway asks to end the stream."""
    batch = stream_pb2.AnswerBatch.FromString(message)
    outcomes: list[tuple[int, bytes | Failure]] = []
    for answer in batch.answers:
        if not answer.is_error:
            outcomes.append((answer.id, answer.body))
            continue
        error = error_of(answer.body)
        if identity.advice and isinstance(error, errors.MissingAuthenticationTokenException):
            error = errors.MissingAuthenticationTokenException(f"{error}. {identity.advice}")
        failure = Failure(
            error,
            may_have_run=isinstance(error, errors.InternalServerError),
            may_renew=is_renewable and isinstance(error, STALE_CREDENTIALS),
        )
        outcomes.append((answer.id, failure))
    return outcomes, batch.is_ending
