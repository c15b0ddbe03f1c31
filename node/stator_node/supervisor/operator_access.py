"""Stores the users, roles, keys and policies that the operator declares for a pool.

Invariant: it is on the disk before the answer, so it holds without the operator.
"""

from __future__ import annotations

from http import HTTPStatus

from stator_core.accounts.declared import DeclarationRefused
from stator_node.accounts.book import Book
from stator_node.doors import StorageFailed
from stator_node.supervisor.operator_http import (
    Members,
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)


async def put_access(book: Book, request: OperatorRequest) -> Members:
    """What of it does not hold. Raises Refused."""
    members = check_members(request.members, {"declared": dict}, frozenset({"declared"}))
    try:
        problems = book.declare(members["declared"], keep=True)
    except DeclarationRefused as refused:
        raise malformed(str(refused)) from None
    except StorageFailed as error:
        raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
    return {"problems": [each._asdict() for each in problems]}
