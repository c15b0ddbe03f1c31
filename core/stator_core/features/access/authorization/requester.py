"""Records who requested an export, import or bulk put, so that its job can authorize each object.

    {"version": 2, "principal": […], "context": {…}, "policies": […], "boundary": …, "session": …,
     "account": […]}

That is the principal, its policies that speak of S3, and the request's keys, as they were when it
asked. The gateway that a user or session asks puts it into `MEMBER`, in place of any that was sent,
and the job stores it. Invariant: it can only take rights away.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.json_types import Body
from stator_core.model.policies.context import Context, Value
from stator_core.model.policies.decisions import IN_DOUBT, AccessRequest, decide
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.principal import Named, Principal, PrincipalType

VERSION: Final = 2
MEMBER: Final = "StatorRequester"
OPERATIONS: Final = frozenset(("ExportTableToPointInTime", "ImportTable", "StartBulkPutItems"))
_ACTIONS: Final = ("s3:getobject", "s3:putobject", "s3:listbucket")
_UNREADABLE: Final = f"{MEMBER} cannot be read. It is not for clients to send"


def with_requester(body: Body, who: Principal, setting: Context) -> Body:
    """Return the body with a record of its requester added.

    `setting` has the condition keys of the connection and the time.
    """
    record: Body = {
        "version": VERSION,
        "principal": [str(who.type), who.arn, who.account, who.user_id, who.role_arn],
        "context": {
            name: value for name, value in {**who.keys, **setting}.items() if value is not None
        },
        "policies": _texts(who.policies),
        "boundary": None if who.boundary is None else who.boundary.policy.text,
        "session": None if who.session_policies is None else _texts(who.session_policies),
        "account": [each.policy.text for each in who.account_policies],
    }
    return {**body, MEMBER: record}


def facts_of(body: Body) -> Any:
    """Return what a job must store about its requester. Raises ValidationException."""
    record = body.get(MEMBER)
    Requester(record)
    return {} if record is None else {"requester": record}


class Requester:
    """Authorizes a job's access to objects, by the record of who requested the job.

    Each check returns AWS's refusal message, or None. Without a record nothing is refused.
    """

    def __init__(self, record: Body | None) -> None:
        """Read the record. Raises ValidationException if it is unreadable."""
        try:
            self._principal = None if record is None else _principal(record)
        except AttributeError, KeyError, TypeError, ValueError:
            raise ValidationException(_UNREADABLE) from None

    def refusal(self, action: str, bucket: str, key: str) -> str | None:
        return self._evaluated(
            AccessRequest(f"s3:{action}", f"arn:aws:s3:::{bucket}/{key}"), needs_allow=True
        )

    def denial(self, action: str, bucket: str, key: str) -> str | None:
        """Return the message if a Deny stops the action, or None. No Allow is required."""
        return self._evaluated(
            AccessRequest(f"s3:{action}", f"arn:aws:s3:::{bucket}/{key}"), needs_allow=False
        )

    def denial_of_listing(self, bucket: str, prefix: str) -> str | None:
        ask = AccessRequest("s3:ListBucket", f"arn:aws:s3:::{bucket}", {"s3:prefix": prefix})
        return self._evaluated(ask, needs_allow=False)

    def _evaluated(self, ask: AccessRequest, *, needs_allow: bool) -> str | None:
        if self._principal is None:
            return None
        decision = decide(self._principal, ask)
        if not decision.allowed and (needs_allow or decision.denied or decision is IN_DOUBT):
            return decision.message(self._principal, ask)
        return None


def _texts(policies: Iterable[Named]) -> list[str]:
    return [
        each.policy.text
        for each in policies
        if any(one.names_action(action) for one in each.policy.statements for action in _ACTIONS)
    ]


def _principal(record: Body) -> Principal:
    if record["version"] != VERSION:
        raise ValueError(record["version"])
    kind, arn, account, user_id, role_arn = record["principal"]
    context: dict[str, Value] = {
        name: tuple(it) if isinstance(it, list) else it for name, it in record["context"].items()
    }
    boundary, session = record["boundary"], record["session"]
    return Principal(
        PrincipalType(kind),
        arn,
        account,
        user_id,
        role_arn,
        context,
        policies=tuple(map(_named, record["policies"])),
        boundary=None if boundary is None else _named(boundary),
        session_policies=None if session is None else tuple(map(_named, session)),
        account_policies=tuple(map(_named, record["account"])),
    )


def _named(text: str) -> Named:
    return Named("", parse(text, Kind.IDENTITY, stored=True))
