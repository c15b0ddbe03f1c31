"""Every error that a client can get: one class per DynamoDB error, with its HTTP status.

Raised anywhere in the core, caught only by the servers (`api/http/server.py`,
`api/grpc/calls.py`), which write `body()` with `http_status`. On the wire, as DynamoDB answers,
`__type` is a prefix, a `#` and the class name; some errors spell their text member `Message`, all
others `message`.
"""

from __future__ import annotations

from typing import Any, ClassVar, NotRequired, TypedDict

SERVICE_PREFIX = "com.amazonaws.dynamodb.v20120810#"
CORAL_SERVICE_PREFIX = "com.amazon.coral.service#"
CORAL_VALIDATE_PREFIX = "com.amazon.coral.validate#"


class CancellationReason(TypedDict):
    """What became of one action of a cancelled transaction."""

    Code: str
    """Such as "ConditionalCheckFailed" or "TransactionConflict". "None" if it had no fault."""
    Message: NotRequired[str]
    Item: NotRequired[dict[str, Any]]
    """The old item, if the action asked for it by `ReturnValuesOnConditionCheckFailure`."""


class ThrottlingReason(TypedDict):
    """A limit that a request has met."""

    reason: str
    """Such as "TableWriteProvisionedThroughputExceeded"."""
    resource: str
    """The ARN of the table or index."""


class DynamoDBError(Exception):
    """An answer that a client receives instead of a result.

    `message` is DynamoDB's wording, or None where DynamoDB sends only the type. `members` are the
    further members of the error body (`Item`, `CancellationReasons`, `ThrottlingReasons`).
    """

    http_status: ClassVar[int] = 400
    prefix: ClassVar[str] = SERVICE_PREFIX
    message_member: ClassVar[str] = "message"

    def __init__(self, message: str | None = None, **members: Any) -> None:
        super().__init__(message)
        self.message = message
        self.members = members

    @classmethod
    def name(cls) -> str:
        """Return DynamoDB's name of the error without prefix, such as `ValidationException`."""
        return cls.__name__

    def forget_frames(self) -> None:
        """Free its request now. It holds the frames that it has passed, and they may hold it.

        The collector would find that only after thousands of requests, however large they are.
        """
        error: BaseException | None = self
        while error is not None:
            error.__traceback__ = None
            error = error.__context__

    def body(self) -> dict[str, Any]:
        """Return the JSON object on the wire."""
        body: dict[str, Any] = {"__type": self.prefix + self.name()}
        if self.message is not None:
            body[self.message_member] = self.message
        body.update(self.members)
        return body


class ValidationException(DynamoDBError):
    """Bad input of any kind. The core has subclasses that know which; clients know this one."""

    prefix = CORAL_VALIDATE_PREFIX

    @classmethod
    def name(cls) -> str:
        return "ValidationException"


class SerializationException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX
    message_member = "Message"


class UnknownOperationException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class MissingAuthenticationTokenException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class IncompleteSignatureException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class UnrecognizedClientException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class InvalidSignatureException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class ExpiredTokenException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX


class AccessDeniedException(DynamoDBError):
    prefix = CORAL_SERVICE_PREFIX
    message_member = "Message"


class RequestEntityTooLargeException(DynamoDBError):
    """A body over the 16 MB limit (AWS: Service, account, and table quotas)."""

    http_status = 413
    prefix = CORAL_SERVICE_PREFIX


class ResourceNotFoundException(DynamoDBError):
    pass


class ReplicatedWriteConflictException(DynamoDBError):
    http_status = 409  # botocore's legacy mode tries again only then


class ResourceInUseException(DynamoDBError):
    pass


class LimitExceededException(DynamoDBError):
    pass


class ConditionalCheckFailedException(DynamoDBError):
    """The condition was false."""

    @property
    def item(self) -> dict[str, Any] | None:
        """The old item, if there is one and the caller asked for it."""
        return self.members.get("Item")


class DuplicateItemException(DynamoDBError):
    """PartiQL's INSERT has met an item with its key."""


class TransactionCanceledException(DynamoDBError):
    """Nothing was written."""

    message_member = "Message"

    @property
    def cancellation_reasons(self) -> list[CancellationReason]:
        """One for each action, in the order of the request."""
        return list(self.members.get("CancellationReasons", ()))


class TransactionConflictException(DynamoDBError):
    """A single write has met an item that a transaction holds."""


class TransactionInProgressException(DynamoDBError):
    """Another call with this client token has not ended yet."""

    message_member = "Message"


class IdempotentParameterMismatchException(DynamoDBError):
    """This client token was used for another request."""

    message_member = "Message"


class _WithThrottlingReasons:
    members: dict[str, Any]

    @property
    def throttling_reasons(self) -> list[ThrottlingReason]:
        """The limits that the request has met, as the Python client got them."""
        return list(self.members.get("ThrottlingReasons", ()))


class ProvisionedThroughputExceededException(DynamoDBError, _WithThrottlingReasons):
    pass


class ThrottlingException(DynamoDBError, _WithThrottlingReasons):
    pass


class RequestLimitExceeded(DynamoDBError, _WithThrottlingReasons):
    pass


class ItemCollectionSizeLimitExceededException(DynamoDBError):
    pass


class ExpiredIteratorException(DynamoDBError):
    """A shard iterator older than fifteen minutes (AWS: GetShardIterator)."""


class TrimmedDataAccessException(DynamoDBError):
    """The records asked for are older than a stream keeps them."""


class PolicyNotFoundException(DynamoDBError):
    pass


class TableNotFoundException(DynamoDBError):
    pass


class BackupNotFoundException(DynamoDBError):
    pass


class ExportNotFoundException(DynamoDBError):
    pass


class ImportNotFoundException(DynamoDBError):
    pass


class TableAlreadyExistsException(DynamoDBError):
    pass


class TableInUseException(DynamoDBError):
    pass


class BackupInUseException(DynamoDBError):
    pass


class ContinuousBackupsUnavailableException(DynamoDBError):
    pass


class PointInTimeRecoveryUnavailableException(DynamoDBError):
    pass


class InvalidRestoreTimeException(DynamoDBError):
    pass


class InvalidExportTimeException(DynamoDBError):
    pass


class ExportConflictException(DynamoDBError):
    pass


class ImportConflictException(DynamoDBError):
    pass


class GlobalTableNotFoundException(DynamoDBError):
    pass


class GlobalTableAlreadyExistsException(DynamoDBError):
    pass


class ReplicaNotFoundException(DynamoDBError):
    pass


class ReplicaAlreadyExistsException(DynamoDBError):
    pass


class InternalServerError(DynamoDBError):
    http_status = 500


class OutcomeUnknown(InternalServerError):
    """A write may have happened, and cannot be sent again safely. DynamoDB has no such error."""


class ServiceUnavailable(DynamoDBError):
    http_status = 503
