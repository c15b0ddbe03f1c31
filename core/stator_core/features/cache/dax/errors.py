"""Errors: a list of codes, a message, and DynamoDB's name with an HTTP status.

The codes decide whether a client sends its request again, and two clients do so with a new token.
Invariant: where a write may have happened, the error is one that no client repeats.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import DynamoDBError
from stator_core.features.cache.dax import cbor
from stator_core.features.cache.dax.attribute_lists import Lookup
from stator_core.features.cache.dax.requests import Call
from stator_core.features.cache.dax.results import write_rest
from stator_core.services import ServiceError

PYTHON_AGENT: Final = "DaxPythonClient"
AGAIN, FINAL, CALLERS = 1, 3, 4  # first codes
_SERVICE: Final = (37, 38)
_OF_DYNAMODB: Final = {
    "ProvisionedThroughputExceededException": 40,
    "ResourceNotFoundException": 41,
    "ConditionalCheckFailedException": 43,
    "ResourceInUseException": 45,
    "ValidationException": 46,
    "SerializationException": 46,
    "RequestEntityTooLargeException": 46,
    "InternalServerError": 47,
    "ItemCollectionSizeLimitExceededException": 48,
    "LimitExceededException": 49,
    "ThrottlingException": 50,
    "TransactionConflictException": 57,
    "TransactionCanceledException": 58,
    "TransactionInProgressException": 59,
    "IdempotentParameterMismatchException": 60,
    "RequestLimitExceeded": 61,
}
_CODES: Final = {
    **{name: (CALLERS, *_SERVICE, 39, code) for name, code in _OF_DYNAMODB.items()},
    "AccessDeniedException": (CALLERS, *_SERVICE, 42),
    "UnknownOperationException": (CALLERS, *_SERVICE, 44),
    "IncompleteSignatureException": (CALLERS, 23, 31, 32),
    "InvalidSignatureException": (CALLERS, 23, 31, 32),
    "UnrecognizedClientException": (CALLERS, 23, 31, 32),
    # These make a client authorize again.
    "ExpiredTokenException": (CALLERS, 23, 31, 33),
    "MissingAuthenticationTokenException": (CALLERS, 23, 31, 33),
    # Nothing was done.
    "ReplicatedWriteConflictException": (AGAIN, *_SERVICE),
    "ServiceUnavailable": (AGAIN, *_SERVICE),
}
# Python's client repeats every error of the caller's, each time over a new connection.
_FINAL_IN_PYTHON: Final = frozenset((41, 42, 43, 44, 46, 48, 60))


class MayBeWritten(ServiceError):
    """A write has happened, wholly or in part, or may have. It goes by the name of its cause."""

    def __init__(self, cause: DynamoDBError, what: str = "") -> None:
        super().__init__(cause.name(), f"{what} {cause.message or ''}".strip())


def write_error(error: DynamoDBError, request_id: str, agent: str, reasons: bytes = b"") -> bytes:
    """Encode an error. `reasons` is what `write_reasons` returned."""
    name, status = error.name(), error.http_status
    codes = _CODES.get(name, (CALLERS if status < 500 else AGAIN, *_SERVICE))
    if isinstance(error, MayBeWritten):
        codes = (FINAL,)  # JavaScript's client repeats any that has more, and Python's a 500.
    elif codes[-1] in _FINAL_IN_PYTHON and agent.startswith(PYTHON_AGENT):
        codes = (FINAL, *codes[1:])
    details = [cbor.text(request_id), cbor.text(name), cbor.integer(status)]
    return (
        cbor.array([cbor.integer(each) for each in codes])
        + cbor.text(error.message or name)
        + cbor.array([*details, reasons] if reasons else details)
    )


def write_reasons(call: Call, error: DynamoDBError, lists: Lookup) -> bytes:
    """Encode the reasons of a cancelled transaction. Any other error gives no bytes."""
    if not (reasons := error.members.get("CancellationReasons")):
        return b""
    flat = []
    for shape, reason in zip(call.shapes, reasons, strict=True):
        flat.append(cbor.text(reason["Code"]))
        flat.append(cbor.text(reason["Message"]) if reason.get("Message") else cbor.NULL)
        flat.append(write_rest(shape, reason["Item"], lists) if "Item" in reason else cbor.NULL)
    return cbor.array(flat)
