"""AWS's other services that are answered at DynamoDB's endpoint: their names, and their errors.

An operation of one is named `SERVICE:Operation`, with the name that its requests are signed for.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import DynamoDBError

MONITORING: Final = "monitoring"  # CloudWatch
SCALING: Final = "application-autoscaling"
IAM: Final = "iam"
STS: Final = "sts"
KMS: Final = "kms"
LAMBDA: Final = "lambda"
DAX: Final = "dax"


def named(service: str, *operations: str) -> tuple[str, ...]:
    """Return the names by which an executor knows these operations."""
    return tuple(f"{service}:{operation}" for operation in operations)


class ServiceError(DynamoDBError):
    """An error of another service. The server writes it in the envelope of the request's protocol.

    `shape` is its name in the service's model. `code` is what clients report, where that differs.
    """

    def __init__(
        self, shape: str, message: str | None, code: str | None = None, status: int = 400
    ) -> None:
        super().__init__(message)
        self.shape = shape
        self.code = code or shape
        self.status = status

    def name(self) -> str:  # type: ignore[override]  # One class has many names.
        return self.shape
