"""STS's requests: their members against the constraints, and AWS's errors.

AWS: Security Token Service API Reference. A ValidationException is shown as `ValidationError`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Final

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.access.accounts.rules import TAGS_MAX
from stator_core.features.access.sessions.session import Terms
from stator_core.json_types import Members
from stator_core.limits import TAG_KEY_CHARACTERS_MAX, TAG_VALUE_CHARACTERS_MAX
from stator_core.requests.members.constraints import Violations, match_pattern, path_name
from stator_core.requests.members.shapes import (
    INTEGER,
    STRING,
    STRING_LIST,
    TAG_LIST,
    List,
    Shape,
    Structure,
    check,
)
from stator_core.services import ServiceError

SECONDS_MIN: Final = 900
ROLE_SECONDS: Final = 3_600  # by default, and at most for a session that a role's session begins
ROLE_SECONDS_MAX: Final = 43_200
KEY_SECONDS: Final = 43_200
KEY_SECONDS_MAX: Final = 129_600
POLICY_ARNS_MAX: Final = 10
TOKEN_CHARACTERS_MAX: Final = 20_000

# By member: least and most characters, and the pattern.
_TEXTS: Final = {
    "RoleArn": (20, 2_048, ""),
    "RoleSessionName": (2, 64, r"[\w+=,.@-]*"),
    "Policy": (1, 2_048, r"[\u0009\u000A\u000D\u0020-\u00FF]+"),
    "ExternalId": (2, 1_224, r"[\w+=,.@:\/-]*"),
    "SourceIdentity": (2, 256, r"[\w+=,.@-]*"),
}
_TAG_PATTERN: Final = r"[\p{L}\p{Z}\p{N}_.:/=+\-@]"
_TAG: Final = re.compile(r"(?:[\w.:/=+\-@]|[^\S\x00-\x1f])*")
_ROLE: Final[dict[str, Shape]] = {
    **dict.fromkeys(("RoleArn", "RoleSessionName", "Policy"), STRING),
    "PolicyArns": List(Structure("PolicyDescriptorType", {"arn": STRING})),
    "DurationSeconds": INTEGER,
}
_ASSUME_ROLE: Final = Structure(
    "AssumeRoleRequest",
    {
        **_ROLE,
        **dict.fromkeys(("ExternalId", "SourceIdentity"), STRING),
        "Tags": TAG_LIST,
        "TransitiveTagKeys": STRING_LIST,
    },
)
_WEB: Final = Structure("AssumeRoleWithWebIdentityRequest", {**_ROLE, "WebIdentityToken": STRING})
_KEY: Final = Structure("GetSessionTokenRequest", {"DurationSeconds": INTEGER})


@dataclass(frozen=True, slots=True)
class RoleRequest:
    role_arn: str
    name: str
    seconds: int = ROLE_SECONDS
    terms: Terms = field(default_factory=Terms)
    external_id: str = ""
    source_identity: str = ""


def assume_role(body: Members) -> RoleRequest:
    """Parse an AssumeRole request. Raises DynamoDBError."""
    known, violations = _known(body, _ASSUME_ROLE), Violations()
    for name in ("Tags", "TransitiveTagKeys"):
        violations.length_without_value(path_name(name), known.get(name), 0, TAGS_MAX)
    for number, tag in enumerate(known.get("Tags", ())[:TAGS_MAX], 1):
        for name, least, most in (
            ("Key", 1, TAG_KEY_CHARACTERS_MAX),
            ("Value", 0, TAG_VALUE_CHARACTERS_MAX),
        ):
            path, text = f"tags.{number}.member.{path_name(name)}", (tag or {}).get(name)
            violations.require(path, text)
            violations.length(path, text, least, most)
            if text and len(text) <= most and not _TAG.fullmatch(text):
                pattern = _TAG_PATTERN + "*+"[least]
                violations.add(path, text, match_pattern(pattern))
    request = _role_request(known, violations)
    _refuse_codes(body)
    return request


def assume_role_with_web_identity(body: Members) -> tuple[RoleRequest, str]:
    """Return the parsed request and its token. Raises DynamoDBError, without the token in it."""
    known, violations = _known(body, _WEB), Violations()
    token = known.get("WebIdentityToken")
    violations.require("webIdentityToken", token)
    violations.length_without_value("webIdentityToken", token, 4, TOKEN_CHARACTERS_MAX)
    return _role_request(known, violations), str(token)


def get_session_token(body: Members) -> int:
    """Parse GetSessionToken, and return the session's length in seconds. Raises DynamoDBError."""
    seconds: int = _known(body, _KEY).get("DurationSeconds", KEY_SECONDS)
    violations = Violations()
    violations.range("durationSeconds", seconds, SECONDS_MIN, KEY_SECONDS_MAX)
    violations.raise_any()
    _refuse_codes(body)
    return seconds


def invalid_value(message: str) -> ServiceError:
    return ServiceError("InvalidParameterValue", message)


def _known(body: Members, shape: Structure) -> Members:
    check(body, shape)
    return {name: body[name] for name in shape.members if name in body}


def _role_request(known: Members, violations: Violations) -> RoleRequest:
    for name in ("RoleArn", "RoleSessionName"):
        violations.require(path_name(name), known.get(name))
    for name, (least, most, pattern) in _TEXTS.items():
        text = known.get(name)
        violations.length(path_name(name), text, least, most)
        if pattern and text and len(text) <= most and not re.fullmatch(pattern, text, re.ASCII):
            violations.add(path_name(name), text, match_pattern(pattern))
    seconds = known.get("DurationSeconds", ROLE_SECONDS)
    violations.range("durationSeconds", seconds, SECONDS_MIN, ROLE_SECONDS_MAX)
    violations.raise_any()
    return RoleRequest(
        known["RoleArn"],
        known["RoleSessionName"],
        seconds,
        _terms(known),
        known.get("ExternalId", ""),
        known.get("SourceIdentity", ""),
    )


def _terms(known: Members) -> Terms:
    arns = tuple((each or {}).get("arn", "") for each in known.get("PolicyArns", ()))
    if len(arns) > POLICY_ARNS_MAX:
        raise ValidationException(f"A session takes at most {POLICY_ARNS_MAX} managed policies.")
    tags = tuple((tag["Key"], tag["Value"]) for tag in known.get("Tags", ()))
    keys = {key.lower() for key, _ in tags}
    if len(keys) < len(tags):
        raise invalid_value(
            "Duplicate tag keys found. Please note that Tag keys are case insensitive."
        )
    if any(key.startswith("aws:") for key in keys):
        raise invalid_value("Tag keys beginning with aws: are reserved for system use.")
    transitive = tuple(key or "" for key in known.get("TransitiveTagKeys", ()))
    if not keys.issuperset(key.lower() for key in transitive):
        raise invalid_value(
            "The specified transitive tag key must be included in the requested tags."
        )
    return Terms(known.get("Policy", ""), arns, tags, transitive)


def _refuse_codes(body: Members) -> None:
    """Refuse any MFA code, because Stator has no MFA devices."""
    if "SerialNumber" in body or "TokenCode" in body:
        raise AccessDeniedException(
            "MultiFactorAuthentication failed, unable to validate MFA code. "
            "Stator has no MFA devices."
        )
