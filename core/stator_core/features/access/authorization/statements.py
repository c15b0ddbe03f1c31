"""The permissions of PartiQL statements, with the partition keys of the plans that will run.

A statement that does not fit its table has no plan and so no LeadingKeys: who is allowed that gets
its error. A NextToken is only a position among the statement's own reads, so it adds nothing.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.access.authorization.items import name_items, returning, selection
from stator_core.features.access.authorization.required import (
    Keys,
    Permission,
    Reader,
    TableLookup,
    copied,
    key_texts,
)
from stator_core.json_types import Body
from stator_core.model.expressions.syntax import Path, walk
from stator_core.model.policies.context import (
    ENCLOSING_OPERATION,
    FULL_TABLE_SCAN,
    LEADING_KEYS,
    RETURN_CONSUMED_CAPACITY,
    SELECT,
)
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.members.return_values import NONE
from stator_core.requests.partiql import members
from stator_core.requests.partiql.key_tests import paths_in
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.select import Select
from stator_core.requests.partiql.statement import Statement
from stator_core.requests.partiql.transaction import Transaction
from stator_core.requests.partiql.writes import Write

BATCH: Final = "BatchExecuteStatement"
TRANSACTION: Final = "ExecuteTransaction"
_ACTIONS: Final = {
    "SELECT": "PartiQLSelect",
    "EXISTS": "PartiQLSelect",
    "INSERT": "PartiQLInsert",
    "UPDATE": "PartiQLUpdate",
    "DELETE": "PartiQLDelete",
}


def _needs(
    asked: members.StatementRequest, table_lookup: TableLookup, enclosing: str | None
) -> list[Permission]:
    """Return a statement's permissions. Raises ValidationException if it cannot be parsed."""
    known, values = table_lookup.plans.read(asked)
    statement = known.statement
    keys: Keys = {RETURN_CONSUMED_CAPACITY: asked.capacity}
    if enclosing is not None:
        keys[ENCLOSING_OPERATION] = enclosing
    name = table_name_of(statement.table)
    need = table_lookup.on_table(_ACTIONS[statement.verb], name, keys, statement.index)
    names, plan = [*_names(statement)], None
    with suppress(DynamoDBError):
        plan = table_lookup.plans.plan(known, in_transaction=enclosing == TRANSACTION)
    if statement.verb == "SELECT":
        need.keys[SELECT] = selection(bool(statement.selected), statement.index)
        return _of_select(need, names, plan if isinstance(plan, Select) else None, values)
    items = []
    if isinstance(plan, Write):
        with suppress(DynamoDBError):
            items.append(plan.action_body(values)[plan.key_member])
    words = statement.returning.replace("MODIFIED", "UPDATED").replace(" ", "_")
    return returning(name_items(need, items, names), words or NONE, asked.on_failure)


def _of_select(
    need: Permission, names: list[str], plan: Select | None, values: Values
) -> list[Permission]:
    """Return a SELECT's permissions: one for each partition key that it reads."""
    partitions: tuple[str, ...] = ()
    if plan is not None:
        with suppress(DynamoDBError):
            reads = plan.reads(values)
            if all(read.key_values for read in reads):
                partitions = key_texts(*(values[read.key_values[0][1]] for read in reads))
                names += plan.schema.names
    name_items(need, (), names)
    if ENCLOSING_OPERATION not in need.keys:
        need.keys[FULL_TABLE_SCAN] = "false" if partitions else "true"
    return [need.having(LEADING_KEYS, (each,)) for each in partitions] or [need]


def _names(statement: Statement) -> Iterator[str]:
    """Yield the attributes that a statement selects, tests, orders by, changes or copies."""
    yield from (str(path[0]) for path in statement.selected.values())
    yield from statement.descending
    paths = [*paths_in(statement.where), *(action.target for action in statement.actions)]
    for action in statement.actions:
        if action.operand is not None:
            paths += (each for each in walk(action.operand) if isinstance(each, Path))
    yield from (statement.operands.names[str(path.elements[0])] for path in paths)


def _numbered(needs: list[Permission], member: int) -> list[Permission]:
    for need in needs:
        need.member = member
    return needs


def _single(body: Body, table_lookup: TableLookup) -> list[Permission]:
    return _needs(members.of_single(copied(body)), table_lookup, None)


def _batch(body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return a batch's permissions. A statement that cannot be parsed needs none, as it fails."""
    needs = []
    for number, asked in enumerate(members.of_batch(copied(body))):
        with suppress(ValidationException):
            needs += _numbered(_needs(asked, table_lookup, BATCH), number)
    return needs


def _transaction(body: Body, table_lookup: TableLookup) -> list[Permission]:
    needs = []
    for number, asked in enumerate(members.of_transaction(copied(body))):
        try:
            needs += _numbered(_needs(asked, table_lookup, TRANSACTION), number)
        except ValidationException:
            # The transaction words this error as AWS does, and may find an earlier one.
            Transaction(copied(body), table_lookup.plans)
            raise
    return needs


READERS: Final[dict[str, Reader]] = {
    "ExecuteStatement": _single,
    BATCH: _batch,
    TRANSACTION: _transaction,
}
