"""Maps each operation to the reader of its permissions. `Feature.permissions` adds to these.

An operation without one is refused to all but administrators, and test_every_operation.py fails.
"""

from __future__ import annotations

from typing import Final

from stator_core.features.access.accounts import actions
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization import (
    backups,
    deleted_tables,
    items,
    replicas,
    services,
    statements,
    tables,
    triggers,
)
from stator_core.features.access.authorization.required import Permission, Reader
from stator_core.json_types import Body
from stator_core.services import STS, named

# A role's trust policy decides these, where sessions are granted. The others need no permission.
_OF_SESSIONS: Final = named(
    STS, "AssumeRole", "AssumeRoleWithWebIdentity", "GetCallerIdentity", "GetSessionToken"
)
READERS: Final[dict[str, Reader]] = {
    **items.READERS,
    **statements.READERS,
    **tables.READERS,
    **replicas.READERS,
    **backups.READERS,
    **deleted_tables.READERS,
    **services.READERS,
    **triggers.READERS,
    **dict.fromkeys(_OF_SESSIONS, lambda _body, _table_lookup: []),
}
OF_THE_ACCOUNT: Final = frozenset(actions.OPERATIONS)


def permissions_in_account(
    operation: str, body: Body, account: Account, access_key: str
) -> list[Permission]:
    """Return the permissions of an IAM operation, whose resources are the account's entities."""
    return [
        Permission(
            ask.action, ask.resource, {k: v for k, v in ask.context.items() if v is not None}
        )
        for ask in actions.access_requests_of(operation, body, account, access_key)
    ]
