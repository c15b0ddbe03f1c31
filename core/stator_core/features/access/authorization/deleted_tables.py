"""The permissions of listing, undeleting and purging deleted tables.

They count with the kept table's own policy and tags. Those are looked up, because only the catalog
knows which of several namesakes a request reaches.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Role, User
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.access.authorization.required import (
    EVERY,
    KEPT_TABLE,
    Permission,
    Reader,
    TableLookup,
    implied,
    policy_in_force,
)
from stator_core.features.deleted_tables import requests
from stator_core.features.deleted_tables.requests import Choice
from stator_core.json_types import Body
from stator_core.model.policies.renamed_tables import lapsing
from stator_core.model.tables.arn import table_arn
from stator_core.model.tables.former import arn_with_name
from stator_core.model.tables.table import Table


def resources_of(tables: Collection[Table], asked: str) -> Iterator[Resource]:
    """Answer a `KEPT_TABLE` lookup from all living and deleted tables.

    Without a kept table a living one counts: it may be deleted before the request arrives, or an
    earlier try of the request may have undeleted it.
    """
    name, target, table_id = asked.split("/", 2)
    choice = Choice(name, table_id or None)
    kept = [it for it in tables if it.is_kept and (name == EVERY or choice.matches(it))]
    living = (it for it in tables if it.deletion is None)
    for each in kept or [it for it in living if choice.matches(it) or choice.has_become(it)]:
        if target:
            yield Resource(arn_with_name(each, target), each.tags, owner=each.owner)
        else:
            yield Resource(each.arn, each.tags, policy_in_force(each, None), owner=each.owner)


def check_new_name(account: Account, kept: Table, table: Table) -> None:
    """Raise ValidationException if the new name would let a user or role escape a restriction."""
    holders: list[User | Role] = [*account.every(User), *account.every(Role)]
    for principal in map(account.principal_of, holders):
        if match := lapsing(principal, kept.arn, table.arn):
            raise ValidationException(
                f"Statement {match.statement.number} of the policy {match.named.name} withholds "
                f"{kept.name} from {principal.arn}, but would not withhold {table.name}. Undelete "
                "the table under its own name or one that the statement withholds, or change the "
                "statement first."
            )


def _on_kept(
    action: str, choice: Choice, table_lookup: TableLookup, target: str = ""
) -> Permission:
    arn = table_arn(table_lookup.region, table_lookup.account, target or choice.table_name)
    asked = f"{choice.table_name}/{target}/{choice.table_id or ''}"
    return table_lookup.looked_up(Permission(f"dynamodb:{action}", arn), KEPT_TABLE, asked)


def _list(body: Body, table_lookup: TableLookup) -> list[Permission]:
    name = requests.parse_list(body)
    need = _on_kept("StatorListDeletedTables", Choice(name or EVERY, None), table_lookup)
    return [need] if name else [Permission(need.action, "*"), need]


def _undelete(body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to undelete a table.

    Under another name, that also counts as creating a table and putting items into it.
    """
    choice, name = requests.parse_undelete(body)
    source = _on_kept("StatorUndeleteTable", choice, table_lookup)
    if name == choice.table_name:
        return [source]
    target = _on_kept("StatorUndeleteTable", choice, table_lookup, name)
    putting = replace(target.of_action("dynamodb:PutItem"), is_of_any_item=True)
    creating = target.of_action("dynamodb:CreateTable")
    return [replace(source, new_name=name), target, *implied(creating, putting)]


def _purge(body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to purge a table.

    They include DeleteTable, because a policy written before this action existed may cover it by a
    wildcard or a NotAction.
    """
    need = _on_kept("StatorPurgeTable", requests.parse_purge(body), table_lookup)
    return [need, replace(need.of_action("dynamodb:DeleteTable"), implied_by=need.action)]


READERS: Final[dict[str, Reader]] = {
    "StatorListDeletedTables": _list,
    "StatorUndeleteTable": _undelete,
    "StatorPurgeTable": _purge,
}
