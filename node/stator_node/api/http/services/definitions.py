"""Defines each AWS service: how a request names it, its shapes and its usual errors."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from stator_core.errors import DynamoDBError
from stator_core.services import DAX, IAM, KMS, LAMBDA, MONITORING, SCALING, STS, ServiceError


@dataclass(frozen=True, slots=True)
class Shapes:
    """The members that are no text, by name: a form has only text, and JSON has no times."""

    times: frozenset[str] = frozenset()
    integers: frozenset[str] = frozenset()
    doubles: frozenset[str] = frozenset()
    booleans: frozenset[str] = frozenset()
    lists: frozenset[str] = frozenset()  # of requests
    maps: frozenset[str] = frozenset()  # of answers


@dataclass(frozen=True, slots=True)
class Service:
    """One AWS service.

    `name` is as in signatures. A protocol with an empty member is not spoken.
    """

    name: str
    # DynamoDB's name of an error -> shape, code and status here. Others keep name and status.
    errors: Mapping[str, tuple[str, str, int]]
    target: str = ""  # JSON: the prefix of X-Amz-Target
    json_type: bytes = b""
    message_member: str = "message"
    version: str = ""  # the form: its Version
    namespace: str = ""  # of the XML
    speaks_cbor: bool = False
    unsigned: str = ""  # the form's Action that needs no signature
    shapes: Shapes = field(default_factory=Shapes)

    def error(self, error: DynamoDBError) -> ServiceError:
        """Return an error as this service names it."""
        if isinstance(error, ServiceError):
            return error
        name = error.name()
        shape, code, status = self.errors.get(name, (name, name, error.http_status))
        return ServiceError(shape, error.message, code, status)


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


# AWS: "Common Errors" of the services that take forms.
FORM_ERRORS: Final = {
    name: (code, code, status)
    for name, code, status in (
        ("AccessDeniedException", "AccessDenied", 403),
        ("ExpiredTokenException", "ExpiredToken", 403),
        ("IncompleteSignatureException", "IncompleteSignature", 400),
        ("InvalidSignatureException", "SignatureDoesNotMatch", 403),
        ("MissingAuthenticationTokenException", "MissingAuthenticationToken", 403),
        ("SerializationException", "MalformedInput", 400),
        ("UnknownOperationException", "InvalidAction", 400),
        ("UnrecognizedClientException", "InvalidClientTokenId", 403),
        ("ValidationException", "ValidationError", 400),
    )
}

# tests/node/api/http/services/test_definitions.py holds these against botocore's model.
MONITORING_SHAPES: Final = Shapes(
    times=_words(
        "StartTime EndTime Timestamp Timestamps AlarmConfigurationUpdatedTimestamp "
        "StateUpdatedTimestamp StateTransitionedTimestamp"
    ),
    integers=_words(
        "Period EvaluationPeriods DatapointsToAlarm MaxDatapoints MaxRecords MaxResults "
        "MaxContributorCount ApproximateUniqueCount"
    ),
    doubles=_words(
        "Threshold SampleCount Average Sum Minimum Maximum Values ExtendedStatistics "
        "AggregateValue ApproximateAggregateValue ApproximateValue UniqueContributors "
        "MaxContributorValue"
    ),
    booleans=_words(
        "ActionsEnabled ReturnData IncludeLinkedAccounts ApplyOnTransformedLogs ManagedRule"
    ),
    lists=_words(
        "Dimensions Statistics ExtendedStatistics MetricDataQueries Metrics OKActions AlarmActions "
        "InsufficientDataActions Tags TagKeys AlarmNames AlarmTypes RuleNames"
    ),
    maps=_words("ExtendedStatistics"),
)

IAM_SHAPES: Final = Shapes(
    times=_words("CreateDate UpdateDate LastUsedDate"),
    integers=_words("MaxItems MaxSessionDuration"),
    booleans=_words("SetAsDefault OnlyAttached"),
    lists=_words(
        "Tags TagKeys ClientIDList ThumbprintList ActionNames ResourceArns PolicyInputList "
        "PermissionsBoundaryPolicyInputList ContextEntries ContextKeyValues"
    ),
)
STS_SHAPES: Final = Shapes(
    times=_words("Expiration"),
    integers=_words("DurationSeconds"),
    lists=_words("PolicyArns Tags TransitiveTagKeys ProvidedContexts"),
)

# It speaks only the protocol of `rest.py`.
LAMBDA_SERVICE: Final = Service(
    LAMBDA,
    {
        name: (shape, shape, status)
        for name, shape, status in (
            ("AccessDeniedException", "AccessDeniedException", 403),
            ("ExpiredTokenException", "ExpiredTokenException", 403),
            ("InternalServerError", "ServiceException", 500),
            ("InvalidSignatureException", "InvalidSignatureException", 403),
            ("LimitExceededException", "InvalidParameterValueException", 400),
            ("MissingAuthenticationTokenException", "MissingAuthenticationTokenException", 403),
            ("RequestEntityTooLargeException", "RequestTooLargeException", 413),
            ("SerializationException", "InvalidRequestContentException", 400),
            ("ThrottlingException", "TooManyRequestsException", 429),
            ("UnrecognizedClientException", "UnrecognizedClientException", 403),
        )
    },
)

SERVICES: Final = (
    Service(
        MONITORING,
        FORM_ERRORS
        | {"InternalServerError": ("InternalServiceFault", "InternalServiceError", 500)},
        target="GraniteServiceVersion20100801",
        json_type=b"application/x-amz-json-1.0",
        version="2010-08-01",
        namespace="http://monitoring.amazonaws.com/doc/2010-08-01/",
        speaks_cbor=True,
        shapes=MONITORING_SHAPES,
    ),
    Service(
        SCALING,
        {"InternalServerError": ("InternalServiceException", "InternalServiceException", 500)},
        target="AnyScaleFrontendService",
        json_type=b"application/x-amz-json-1.1",
        message_member="Message",
    ),
    Service(
        KMS,
        {"InternalServerError": ("KMSInternalException", "KMSInternalException", 500)},
        target="TrentService",
        json_type=b"application/x-amz-json-1.1",
    ),
    Service(
        DAX,
        {"InternalServerError": ("InternalFailure", "InternalFailure", 500)},
        target="AmazonDAXV3",
        json_type=b"application/x-amz-json-1.1",
    ),
    Service(
        IAM,
        FORM_ERRORS | {"InternalServerError": ("ServiceFailureException", "ServiceFailure", 500)},
        version="2010-05-08",
        namespace="https://iam.amazonaws.com/doc/2010-05-08/",
        shapes=IAM_SHAPES,
    ),
    Service(
        STS,
        FORM_ERRORS
        | {"InternalServerError": ("InternalFailure", "InternalFailure", 500)}
        | {"ThrottlingException": ("Throttling", "Throttling", 400)},
        version="2011-06-15",
        namespace="https://sts.amazonaws.com/doc/2011-06-15/",
        unsigned="AssumeRoleWithWebIdentity",
        shapes=STS_SHAPES,
    ),
)
