"""Lambda's invocation record: what a mapping's OnFailure destination is told of a failed batch.

It says where in the stream the records are, and has neither an item nor the function's error.
AWS: Lambda Developer Guide, "Retain discarded records for a DynamoDB event source".
"""

from __future__ import annotations

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core.features.triggers import members
from stator_core.features.triggers.attempts import RETRIES_USED, TOO_OLD, GivenUp
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import REPORTED, UNKNOWN_IDENTIFIER
from stator_core.features.triggers.records import NO_STAMP, Record, as_uuid
from stator_core.features.triggers.trigger import Definition
from stator_core.json_types import Json
from stator_core.times import time_text


def event_of(definition: Definition, given_up: GivenUp, now: float) -> Event:
    """Return the invocation record of a batch that was given up.

    Its request id is the same whenever these records are given up, so that repeats can be
    recognized.
    """
    ordered = sorted(given_up.records, key=lambda it: int(it.sequence_number))
    first, last = (orjson.loads(it.json) for it in (ordered[0], ordered[-1]))
    named = " ".join((definition.uuid, *(it.event_id for it in ordered)))
    request_id = as_uuid(xxh3_128_hexdigest(named.encode()))
    is_too_old = given_up.condition == TOO_OLD
    record = {
        "requestContext": {
            "requestId": request_id,
            "functionArn": definition.function_arn,
            "condition": TOO_OLD if is_too_old else RETRIES_USED,
            "approximateInvokeCount": given_up.calls,
        },
        **({} if is_too_old else {"responseContext": _response(definition, given_up)}),
        "version": "1.0",
        "timestamp": time_text(now, "milliseconds"),
        "DDBStreamBatchInfo": {
            "shardId": ordered[0].shard_id,
            "startSequenceNumber": ordered[0].sequence_number,
            "endSequenceNumber": ordered[-1].sequence_number,
            "approximateArrivalOfFirstRecord": _arrival(first),
            "approximateArrivalOfLastRecord": _arrival(last),
            "batchSize": len(ordered),
            "streamArn": first["eventSourceARN"],
        },
    }
    message = Record(NO_STAMP, "", "", request_id, orjson.dumps(record), definition.uuid)
    return Event([message], is_bare=True)


def _response(definition: Definition, given_up: GivenUp) -> Json:
    """Return the responseContext. A function that reported batchItemFailures has no error."""
    qualifier = "".join(definition.function_arn.split(":")[7:])
    has_answered = (given_up.problem or "").startswith((REPORTED, UNKNOWN_IDENTIFIER))
    return {
        "statusCode": 200,
        "executedVersion": members.version_of(qualifier),
        "functionError": None if has_answered else "Unhandled",
    }


def _arrival(record: Json) -> str:
    return time_text(record["dynamodb"]["ApproximateCreationDateTime"])
