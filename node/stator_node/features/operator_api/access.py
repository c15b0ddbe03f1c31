"""Stores the users, roles, keys and policies that the operator declares for a pool.

Invariant: it is on the disk before the answer, so it holds without the operator.
"""

from __future__ import annotations

from http import HTTPStatus

from stator_core.features.access.accounts.declared import DeclarationRefused
from stator_core.json_types import Members
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)
from stator_node.interfaces import StorageFailed


async def get_access(book: AccountStore, _: OperatorRequest, *, has_tls: bool) -> Members:
    """Return the last declaration, which the operator needs when Kubernetes has lost a part of it.

    Only TLS authenticates the caller, so without it the access keys are left out.
    """
    parts = book.declaration.items()
    return {"declared": {kind: each for kind, each in parts if has_tls or kind != "keys"}}


async def put_access(book: AccountStore, request: OperatorRequest) -> Members:
    """Store a declaration, and return the problems of the parts that do not hold.

    Raises Refused.
    """
    members = check_members(request.members, {"declared": dict}, frozenset({"declared"}))
    try:
        problems = book.declare(members["declared"], keep=True)
    except DeclarationRefused as refused:
        raise malformed(str(refused)) from None
    except StorageFailed as error:
        raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
    return {"problems": [each._asdict() for each in problems]}
