"""The permissions of item requests: single ones, pages, batches, and transactions by member.

Values are canonical once parsed, so a number has one form in LeadingKeys however it was written.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Final

from stator_core.features.access.authorization.required import (
    Keys,
    Permission,
    Reader,
    TableLookup,
    copied,
    key_texts,
)
from stator_core.json_types import Body
from stator_core.model.expressions.evaluate import Condition
from stator_core.model.expressions.projection import Projection
from stator_core.model.policies.context import (
    ATTRIBUTES,
    ENCLOSING_OPERATION,
    LEADING_KEYS,
    RETURN_CONSUMED_CAPACITY,
    RETURN_VALUES,
    SELECT,
)
from stator_core.model.values.item import Item
from stator_core.requests.items import (
    batch_get_item,
    batch_write_item,
    delete_item,
    get_item,
    put_item,
    update_item,
)
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.items.update_item import UpdateItem
from stator_core.requests.members.return_values import ALL_OLD, NONE
from stator_core.requests.ranges import query, scan
from stator_core.requests.transactions import transact_get_items, transact_write_items
from stator_core.requests.transactions.action_parsing import Write

_ACTIONS: Final = {
    "Put": "PutItem",
    "Update": "UpdateItem",
    "Delete": "DeleteItem",
    "ConditionCheck": "ConditionCheckItem",
}


def name_items(need: Permission, items: Iterable[Item], names: Iterable[str] = ()) -> Permission:
    """Give it the partition keys and the attributes of these items or keys, and more names."""
    items, table = list(items), need.table
    if table is not None:
        if texts := key_texts(*(item.get(table.hash_key.name) for item in items)):
            need.keys[LEADING_KEYS] = texts
        names = (*names, *table.key_names)
    need.keys[ATTRIBUTES] = tuple(set(names).union(*items))
    return need


def returning(need: Permission, return_values: str, on_failure: str) -> list[Permission]:
    """Return `need` once for each ReturnValues that the request amounts to.

    A failed condition that returns the item reveals as much as ReturnValues ALL_OLD.
    """
    asked = {return_values: None} | ({ALL_OLD: None} if on_failure == ALL_OLD else {})
    if len(asked) > 1:
        asked.pop(NONE, None)
    return [need.having(RETURN_VALUES, each) for each in asked]


def selection(is_specific: bool, index: str | None = None) -> str:
    """Return the default Select of a read that sends none."""
    if is_specific:
        return "SPECIFIC_ATTRIBUTES"
    return "ALL_ATTRIBUTES" if index is None else "ALL_PROJECTED_ATTRIBUTES"


def _names(*parts: Condition | Projection | None) -> list[str]:
    return [name for part in parts if part is not None for name in part.top_level_names]


def _of_get(request: GetItem, table_lookup: TableLookup, keys: Keys) -> Permission:
    keys = {SELECT: selection(request.projection is not None), **keys}
    need = table_lookup.on_table("GetItem", request.table_name, keys)
    return name_items(need, [request.key], _names(request.projection))


def _of_write(
    action: str, request: Write, table_lookup: TableLookup, keys: Keys
) -> list[Permission]:
    names = _names(request.condition)
    if isinstance(request, UpdateItem) and request.update is not None:
        names += request.update.target_names
    need = table_lookup.on_table(action, request.table_name, dict(keys))
    name_items(need, [request.key_item()], names)
    return returning(need, request.return_values, request.return_values_on_condition_check_failure)


def _get(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = get_item.parse(body)
    keys: Keys = {RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity}
    return [_of_get(request, table_lookup, keys)]


def _single(
    action: str, parse: Callable[[Body], Write], body: Body, table_lookup: TableLookup
) -> list[Permission]:
    request = parse(body)
    keys: Keys = {RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity}
    return _of_write(action, request, table_lookup, keys)


def _of_page(
    action: str, request: query.Query | scan.Scan, table_lookup: TableLookup
) -> Permission:
    select = request.select or selection(request.projection is not None, request.index_name)
    keys: Keys = {SELECT: select, RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity}
    return table_lookup.on_table(action, request.table_name, keys, request.index_name)


def _query(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = query.parse(body)
    if isinstance(request, query.PartitionQuery):
        keys: Keys = {SELECT: selection(False), RETURN_CONSUMED_CAPACITY: NONE}
        need = table_lookup.on_table("Query", request.table_name, keys)
        return [name_items(need, [{request.attribute: request.value}])]
    need, clauses = _of_page("Query", request, table_lookup), request.key_condition.clauses
    names = [*clauses, *_names(request.filter, request.projection)]
    names += request.exclusive_start_key or ()
    if (table := need.table) is not None:
        read = table if request.index_name is None else table.index(request.index_name)
        if read is not None:
            names += read.key_schema.names
            clause = clauses.get(read.key_schema.hash[0].name)
            if clause is not None and (texts := key_texts(*clause.operands)):
                need.keys[LEADING_KEYS] = texts
    return [name_items(need, (), names)]


def _scan(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = scan.parse(body)
    names = [*_names(request.filter, request.projection), *(request.exclusive_start_key or ())]
    return [name_items(_of_page("Scan", request, table_lookup), (), names)]


def _batch_get(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request, needs = batch_get_item.parse(copied(body)), []
    for each in request.tables:
        select = selection(each.projection is not None)
        keys: Keys = {SELECT: select, RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity}
        need = table_lookup.on_table("BatchGetItem", each.table_name, keys)
        needs.append(name_items(need, each.keys, _names(each.projection)))
    return needs


def _batch_write(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request, needs = batch_write_item.parse(copied(body)), []
    for each in request.tables:
        keys: Keys = {RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity}
        need = table_lookup.on_table("BatchWriteItem", each.table_name, keys)
        needs.append(name_items(need, (write.key_item() for write in each.writes)))
    return needs


def _transact_get(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = transact_get_items.parse(body, table_lookup.is_foreign)
    keys: Keys = {
        ENCLOSING_OPERATION: "TransactGetItems",
        RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity,
    }
    return [_of_get(get, table_lookup, keys) for get in request.gets]


def _transact_write(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = transact_write_items.parse(body, table_lookup.is_foreign)
    keys: Keys = {
        ENCLOSING_OPERATION: "TransactWriteItems",
        RETURN_CONSUMED_CAPACITY: request.return_consumed_capacity,
    }
    members = zip(request.writes, request.sent, strict=True)
    return [
        n
        for write, sent in members
        for n in _of_write(_ACTIONS[sent[0]], write, table_lookup, keys)
    ]


READERS: Final[dict[str, Reader]] = {
    "GetItem": _get,
    "PutItem": partial(_single, "PutItem", put_item.parse),
    "UpdateItem": partial(_single, "UpdateItem", update_item.parse),
    "DeleteItem": partial(_single, "DeleteItem", delete_item.parse),
    "Query": _query,
    "Scan": _scan,
    "BatchGetItem": _batch_get,
    "BatchWriteItem": _batch_write,
    "TransactGetItems": _transact_get,
    "TransactWriteItems": _transact_write,
}
