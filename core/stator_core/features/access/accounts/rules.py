"""The forms of names and the quotas, for IAM's requests and declarations alike, and IAM's errors.

AWS: "IAM and AWS STS quotas", at the highest value that AWS grants.
"""

from __future__ import annotations

import re
from typing import Final

from stator_core.services import ServiceError

NAME: Final = re.compile(r"[\w+=,.@-]+", re.ASCII)
PATH: Final = re.compile(r"/|/[!-~]+/")
TAG: Final = re.compile(r"[\w .:/=+\-@]*")
ISSUER: Final = re.compile(r"[A-Za-z0-9][\w.:\[\]-]*(?:/[\w.~%+=,@:-]+)*/?", re.ASCII)

NAME_CHARACTERS_MAX: Final = {
    "users": 64, "roles": 64, "groups": 128, "policies": 128, "keys": 128, "providers": 247,
    "account_policies": 128,
}  # fmt: skip
PATH_CHARACTERS_MAX: Final = 512
COUNT_MAX: Final = {
    "users": 5_000, "roles": 5_000, "groups": 500, "policies": 5_000, "keys": 10_000,
    "providers": 100, "account_policies": 5,
}  # fmt: skip
INLINE_CHARACTERS_MAX: Final = {"users": 2_048, "groups": 5_120, "roles": 10_240}
ATTACHED_MAX: Final = 20
GROUPS_OF_USER_MAX: Final = 10
KEYS_OF_USER_MAX: Final = 2  # that the API makes
TAGS_MAX: Final = 50
VERSIONS_MAX: Final = 5
AUDIENCES_MAX: Final = 100
SESSION_SECONDS: Final = (3_600, 43_200)  # the bounds of a role's longest session
_STATUSES: Final = {
    "NoSuchEntity": 404, "EntityAlreadyExists": 409, "DeleteConflict": 409, "LimitExceeded": 409,
}  # fmt: skip


def refused(code: str, message: str) -> ServiceError:
    return ServiceError(f"{code}Exception", message, code, _STATUSES.get(code, 400))


def over_quota(quota: str, most: int) -> ServiceError:
    return refused("LimitExceeded", f"Cannot exceed quota for {quota}: {most}")


def size_of(document: str) -> int:
    """Count a document's characters without white space, as IAM's quotas do."""
    return sum(map(len, document.split()))
