"""DynamoDB's errors as the statuses of unary calls.

`calls.py` packs what the core raised into a status code, a text and a serialized
google.rpc.Status. What must hold: every error class has a row in STATUS_OF and an ErrorType in the
contract. A packed error is never larger than the asker or a proxy can receive, since it travels in
headers, and a header that is too large breaks the call.

False conditions and cancelled transactions are not ABORTED, because generic clients would repeat
them. ResourceInUse is not ALREADY_EXISTS, because it also means a table in transition.
"""

from __future__ import annotations

import re
import string
import urllib.parse
from collections import Counter
from typing import Any

import grpc
from google.rpc import error_details_pb2, status_pb2

from stator_core import errors
from stator_core.errors import DynamoDBError
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.writers import writer_of

DOMAIN = "dynamodb.stator.dev"  # of google.rpc.ErrorInfo: whose `reason` it is
STATUS_DETAILS = "grpc-status-details-bin"  # the trailing metadata that gRPC keeps for rich errors
ERROR_BYTES_MAX = "x-stator-error-bytes-max"  # request metadata: how large a detail I can receive

# nginx takes this much for the names and values of an answer's headers, and gRPC's libraries 8 KB.
HEADERS_BYTES_MAX = 4_096
OTHER_HEADERS_BYTES = 160  # all names, both statuses, the content type and a request id
DETAIL_FRAME_BYTES = 58  # the detail's type URL, with tags and lengths
TEXT_BYTES_MAX = 512
CANCELLATION_TEXT_BYTES_MAX = 200  # It only lists the reasons' codes again.
DETAIL_BYTES_DEFAULT = 0  # for a client that asks for no more than fits HEADERS_BYTES_MAX
# What a client may ask for: twice the 4 MB of a transaction's items. As a message an item is
# larger, at most 4.5 times (a map of small values; see the client). gRPC's headers end at 16 MB.
DETAIL_BYTES_CEILING = 8_388_608
ITEM_FRAME_BYTES = 8  # at most: an item's tag and length, and what its holder's length grows by
OMISSION_BYTES = 2  # of `items_omitted`
UNESCAPED = " " + string.punctuation.replace("%", "")  # in a status text, with letters and digits

ITEM_WRITER = writer_of(data_pb2.AttributeMap.DESCRIPTOR)

Code = grpc.StatusCode

# FAILED_PRECONDITION means: do not repeat this before the world has changed. That is what a false
# condition or a table in another state says. ABORTED would invite generic clients to repeat it.
# RESOURCE_EXHAUSTED and UNAVAILABLE say: repeat it, later.
STATUS_OF: dict[type[DynamoDBError], grpc.StatusCode] = {
    errors.ValidationException: Code.INVALID_ARGUMENT,
    errors.SerializationException: Code.INVALID_ARGUMENT,
    errors.UnknownOperationException: Code.UNIMPLEMENTED,
    errors.MissingAuthenticationTokenException: Code.UNAUTHENTICATED,
    errors.IncompleteSignatureException: Code.UNAUTHENTICATED,
    errors.UnrecognizedClientException: Code.UNAUTHENTICATED,
    errors.InvalidSignatureException: Code.UNAUTHENTICATED,
    errors.ExpiredTokenException: Code.UNAUTHENTICATED,
    errors.AccessDeniedException: Code.PERMISSION_DENIED,
    errors.RequestEntityTooLargeException: Code.RESOURCE_EXHAUSTED,  # as gRPC itself answers
    errors.ResourceNotFoundException: Code.NOT_FOUND,
    # Not ALREADY_EXISTS: DynamoDB says it as well of a table that is being created or deleted.
    errors.ResourceInUseException: Code.FAILED_PRECONDITION,
    errors.LimitExceededException: Code.RESOURCE_EXHAUSTED,
    errors.ConditionalCheckFailedException: Code.FAILED_PRECONDITION,
    errors.DuplicateItemException: Code.ALREADY_EXISTS,
    # Only its reasons tell whether repeating can help.
    errors.TransactionCanceledException: Code.FAILED_PRECONDITION,
    errors.TransactionConflictException: Code.ABORTED,
    errors.ReplicatedWriteConflictException: Code.ABORTED,
    errors.TransactionInProgressException: Code.ABORTED,
    errors.IdempotentParameterMismatchException: Code.INVALID_ARGUMENT,
    errors.ProvisionedThroughputExceededException: Code.RESOURCE_EXHAUSTED,
    errors.ThrottlingException: Code.RESOURCE_EXHAUSTED,
    errors.RequestLimitExceeded: Code.RESOURCE_EXHAUSTED,
    # Repeating cannot help: the item collection has its 10 GB.
    errors.ItemCollectionSizeLimitExceededException: Code.FAILED_PRECONDITION,
    # The position is behind: a new iterator is needed, not another try.
    errors.ExpiredIteratorException: Code.FAILED_PRECONDITION,
    errors.TrimmedDataAccessException: Code.OUT_OF_RANGE,
    errors.PolicyNotFoundException: Code.NOT_FOUND,
    errors.TableNotFoundException: Code.NOT_FOUND,
    errors.BackupNotFoundException: Code.NOT_FOUND,
    errors.ExportNotFoundException: Code.NOT_FOUND,
    errors.ImportNotFoundException: Code.NOT_FOUND,
    errors.TableAlreadyExistsException: Code.ALREADY_EXISTS,
    errors.TableInUseException: Code.FAILED_PRECONDITION,
    errors.BackupInUseException: Code.FAILED_PRECONDITION,
    errors.ContinuousBackupsUnavailableException: Code.FAILED_PRECONDITION,
    errors.PointInTimeRecoveryUnavailableException: Code.FAILED_PRECONDITION,
    errors.InvalidRestoreTimeException: Code.OUT_OF_RANGE,
    errors.InvalidExportTimeException: Code.OUT_OF_RANGE,
    errors.ExportConflictException: Code.INVALID_ARGUMENT,
    errors.ImportConflictException: Code.INVALID_ARGUMENT,
    errors.GlobalTableNotFoundException: Code.NOT_FOUND,
    errors.GlobalTableAlreadyExistsException: Code.ALREADY_EXISTS,
    errors.ReplicaNotFoundException: Code.NOT_FOUND,
    errors.ReplicaAlreadyExistsException: Code.ALREADY_EXISTS,
    errors.InternalServerError: Code.INTERNAL,
    errors.OutcomeUnknown: Code.INTERNAL,
    errors.ServiceUnavailable: Code.UNAVAILABLE,
}


def status_of(error: DynamoDBError) -> grpc.StatusCode:
    """The row of the error's class, or of the class it refines."""
    for cls in type(error).__mro__:
        if cls in STATUS_OF:
            return STATUS_OF[cls]
    return Code.UNKNOWN


def error_type_of(name: str) -> str:
    """Return the contract's ErrorType for DynamoDB's name of an error."""
    words = re.findall("[A-Z][a-z]*", name.removesuffix("Exception"))
    return "ERROR_TYPE_" + "_".join(words).upper()


ERROR_TYPES = {cls.name(): error_type_of(cls.name()) for cls in STATUS_OF}


def pack(
    error: DynamoDBError, operation: str, bytes_max: int
) -> tuple[grpc.StatusCode, str, bytes]:
    """The status code, its text, and the google.rpc.Status that tells the rest.

    The detail gets the room that HEADERS_BYTES_MAX leaves, or `bytes_max` if that is more.
    """
    code, text = status_of(error), _status_text(error)
    info = error_details_pb2.ErrorInfo(
        reason=error.name(),
        domain=DOMAIN,
        metadata={"operation": operation, "httpStatus": str(error.http_status)},
    )
    # gRPC's helpers compare the code and the text with the call's own and refuse a difference.
    status = status_pb2.Status(code=code.value[0], message=text)
    status.details.add().Pack(info)
    # The text is percent-encoded, and the status travels as base64.
    text_bytes = len(urllib.parse.quote(text, safe=UNESCAPED))
    status_bytes = (HEADERS_BYTES_MAX - OTHER_HEADERS_BYTES - text_bytes) // 4 * 3
    room = status_bytes - status.ByteSize() - DETAIL_FRAME_BYTES
    status.details.add().Pack(_detail(error, max(room, bytes_max)))
    return code, text, status.SerializeToString()


def _status_text(error: DynamoDBError) -> str:
    text = error.message or error.name()
    if "CancellationReasons" in error.members and len(text) > CANCELLATION_TEXT_BYTES_MAX:
        return error.name()
    return _cut(text, TEXT_BYTES_MAX)


def _detail(error: DynamoDBError, bytes_max: int) -> data_pb2.DynamoDBErrorDetail:
    """Every reason's code; then texts, and then items in their order, as far as there is room."""
    members = error.members
    reasons = members.get("CancellationReasons", ())
    detail = data_pb2.DynamoDBErrorDetail(
        type=error.prefix + error.name(),
        error_type=ERROR_TYPES.get(error.name()),
        message=error.message,
        cancellation_reasons=[
            {"code": reason["Code"], "message": reason.get("Message")} for reason in reasons
        ],
        # ThrottlingException alone spells it with a small letter.
        throttling_reasons=members.get("ThrottlingReasons", members.get("throttlingReasons")),
    )
    bytes_max -= OMISSION_BYTES
    if detail.ByteSize() > bytes_max:
        _shorten(detail, bytes_max)
    room = bytes_max - detail.ByteSize()
    holders: tuple[Any, ...] = (detail, *detail.cancellation_reasons)
    for holder, told in zip(holders, (members, *reasons), strict=True):
        if told.get("Item") is None:
            continue
        holder.item.SetInParent()
        holder.item.MergeFromString(ITEM_WRITER.write({"attributes": told["Item"]}))
        room -= holder.item.ByteSize() + ITEM_FRAME_BYTES
        if room < 0:
            holder.ClearField("item")
            detail.items_omitted = True
            break
    return detail


def _shorten(detail: data_pb2.DynamoDBErrorDetail, bytes_max: int) -> None:
    """Cut long texts, and then give up what says least until the detail fits."""
    reasons = detail.cancellation_reasons
    message_bytes_max = CANCELLATION_TEXT_BYTES_MAX if reasons else bytes_max // 2
    detail.message = _cut(detail.message, message_bytes_max)
    for reason in reasons:
        if reason.message:
            reason.message = _cut(reason.message, TEXT_BYTES_MAX)
    while detail.throttling_reasons and detail.ByteSize() > bytes_max:
        detail.throttling_reasons.pop()
    for holder in (*reversed(reasons), detail):
        if detail.ByteSize() <= bytes_max:
            return
        holder.ClearField("message")
    if detail.ByteSize() > bytes_max:
        _name_common_code_once(detail)


def _name_common_code_once(detail: data_pb2.DynamoDBErrorDetail) -> None:
    """Only the codes that are longer than ConditionalCheckFailed do not fit a hundred times."""
    counts = Counter(reason.code for reason in detail.cancellation_reasons)
    common = max(counts, key=lambda code: counts[code] * len(code))
    detail.common_cancellation_code = common
    for reason in detail.cancellation_reasons:
        if reason.code == common:
            reason.ClearField("code")


def _cut(text: str, bytes_max: int) -> str:
    """The text, or its two ends around an ellipsis, in at most so many bytes of UTF-8.

    A text is long because it shows a value, and the rule that the value breaks stands behind it.
    """
    encoded = text.encode()
    if len(encoded) <= bytes_max:
        return text
    half = max(bytes_max - 3, 0) // 2
    ends = encoded[:half], encoded[len(encoded) - half :]
    return "…".join(end.decode(errors="ignore") for end in ends)
