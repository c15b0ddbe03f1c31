"""The plan of a SELECT for one table: GetItems and Queries in the order of their keys, or a Scan.

Made by `plans.py`. `reads` holds the values of one call against it; `pages.py` asks for them.
Invariant: no two reads of a statement can find the same item.
"""

from __future__ import annotations

from functools import cached_property, cmp_to_key, partial
from itertools import pairwise
from typing import Final

import orjson

from stator_core.errors import ValidationException
from stator_core.json_types import Body
from stator_core.limits import STATEMENT_BRANCHES_MAX
from stator_core.model.expressions.evaluate import compile_condition
from stator_core.model.expressions.paths import lookup
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.keys import keys
from stator_core.model.keys.rules import check_key_value
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item, compare
from stator_core.model.values.partial_item import parse_for
from stator_core.requests.partiql.branches import Branch, Splitting
from stator_core.requests.partiql.forms import Form
from stator_core.requests.partiql.key_tests import (
    check_scalar_keys,
    conjuncts_of,
    paths_in,
    wrong_key,
)
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.statement import Statement
from stator_core.requests.ranges.selection import check_filtered_names

OVERLAP: Final = "Overlapping conditions with range keys are not supported in where clause"
TOO_MANY: Final = "Too many decomposed read operations for a given query."
_FILTER: Final = "FilterExpression"


def check_single_keys(index: Index | None) -> None:
    """Raise ValidationException for an index that PartiQL cannot read."""
    if index is not None and (index.key_schema.hash[1:] or index.key_schema.range[1:]):
        raise ValidationException(
            "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or "
            "multi-attribute RANGE keys."
        )


def _index_of(table: Table, name: str | None) -> Index | None:
    if name is None:
        return None
    index = table.index(name)
    if index is None or index.status == "DELETING" or index.backfilling is False:
        raise ValidationException("The table does not have the specified index")
    if index.vector is not None:
        raise ValidationException("Scan operation not supported on this index type")
    check_single_keys(index)
    return index


class Select:
    """A SELECT's plan. Making it raises ValidationException if it does not fit the table."""

    def __init__(self, statement: Statement, table: Table) -> None:
        self.statement = statement
        self.table = table
        self.index = _index_of(table, statement.index)
        self.schema = (self.index or table).key_schema
        check_scalar_keys(statement, (*table.key_names, *self.schema.names))
        descending = statement.descending
        for name in descending:
            if name not in self.schema.names:
                raise ValidationException(
                    f"Attribute {name} in ORDER BY clause must be part of the primary key"
                )
        # Ordered by the partition key alone, DynamoDB reads each partition backwards.
        self.backwards = bool(descending) and all(
            descending.get(each.name, True) for each in self.schema.range
        )
        # Whether a row is more than a projection of whole attributes.
        self.renames = any(path[1:] for path in statement.selected.values())
        self._selected_names = {str(path[0]) for path in statement.selected.values()}
        self._branches: list[Branch] | None = None
        self._only_read: list[Read] | None = None  # Fifty would be too heavy to keep.

    def reads(self, values: Values) -> list[Read]:
        """Return what to read, in order. Raises ValidationException."""
        reads = self._only_read
        if reads is None:
            reads = [*map(partial(Read, self), self._branches or self._split(values))]
            if self._branches and len(reads) == 1:
                self._only_read = reads
        for read in reads:
            for attribute, placeholder in read.key_values:
                if attribute.type not in values[placeholder]:
                    raise wrong_key(attribute, values[placeholder])
        return reads if len(reads) == 1 else self._ordered(reads, values)

    def row(self, item: Item) -> Item:
        """Return what the select list makes of an item."""
        selected = self.statement.selected
        if not selected:
            return item
        return {name: found for name, path in selected.items() if (found := lookup(item, path))}

    def row_json(self, item: bytes) -> bytes:
        """Return what the select list makes of an item, from JSON to JSON."""
        if not self._selected_names:
            return item
        return orjson.dumps(self.row(parse_for(item, self._selected_names)))

    def _split(self, values: Values) -> list[Branch]:
        statement, operands = self.statement, self.statement.operands
        splitting = Splitting(statement.where, [*map(operands.name, self.schema.names)], values)
        if splitting.branches is not None:
            named = (operands.names[str(path.elements[0])] for path in paths_in(statement.where))
            check_filtered_names(self.table, self.index, frozenset(named))
        elif statement.descending:
            lacking = "WHERE clause in the statement"
            if statement.where is not None:
                lacking = "at least one non-optional hash key condition in WHERE clause"
            raise ValidationException(f"Must have {lacking} when using ORDER BY clause.")
        branches = splitting.branches or [Branch(filters=conjuncts_of(statement.where))]
        if not splitting.by_value:
            self._branches = branches
        return branches

    def _ordered(self, reads: list[Read], values: Values) -> list[Read]:
        descending, hash_key = self.statement.descending, self.schema.hash[0]
        partitions = {read: values[read.key_values[0][1]] for read in reads}
        several = any(each != partitions[reads[0]] for each in partitions.values())
        if several and descending and hash_key.name not in descending:
            raise ValidationException(
                "Must have hash key in ORDER BY clause when more than one hash key condition "
                "specified in WHERE clause."
            )
        bounds = {read: read.bounds(values) for read in reads}
        if any(one[1] > other[0] for one, other in pairwise(sorted(bounds.values()))):
            raise ValidationException(OVERLAP)
        if len(reads) > STATEMENT_BRANCHES_MAX:
            raise ValidationException(TOO_MANY)
        for read in reads:  # Each request would refuse its own, but only on its page.
            for attribute, placeholder in read.key_values:
                check_key_value(attribute, values[placeholder], attribute is hash_key)

        def by_partition(one: Read, other: Read) -> int:
            return compare(partitions[one], partitions[other]) or 0

        ordered = sorted(reads, key=bounds.__getitem__, reverse=self.backwards)
        ordered.sort(key=cmp_to_key(by_partition), reverse=descending.get(hash_key.name, False))
        return ordered


class Read:
    """One branch as a request. `is_key_alone`: it names one item and asks nothing else of it."""

    def __init__(self, select: Select, branch: Branch) -> None:
        self._select = select
        self._branch = branch
        self._tests = tests = [test for test in (branch.partition, branch.sort) if test]
        attributes = select.schema.attributes
        self.key_values = [
            (attribute, placeholder)
            for attribute, test in zip(attributes, tests, strict=False)
            for placeholder in test.operands
        ]
        self.operation = "Query" if tests else "Scan"
        if select.index is None and len(tests) == len(attributes) and tests[-1].operator == "=":
            self.operation = "GetItem"
        self.is_key_alone = self.operation == "GetItem" and not branch.filters

    def body(self, values: Values) -> Body:
        """Return the request. A GetItem is for the whole item: see `keeps` and `Select.row`."""
        if self.operation != "GetItem":
            return self._form.filled(values)
        key = {}
        for attribute, placeholder in self.key_values:
            key[attribute.name] = values[placeholder]
        return {"TableName": self._select.table.name, "Key": key}

    def keeps(self, item: Item, values: Values) -> bool:
        """Return whether the item that a GetItem has found meets the other conditions."""
        if self.is_key_alone:
            return True
        body = self._form.filled(values)
        substitutions = Substitutions.parse(body, Layer.NEW)
        return compile_condition(body[_FILTER], _FILTER, substitutions).matches(item)

    def bounds(self, values: Values) -> keys.Range:
        """Return the stored keys that a GetItem or Query may find."""
        partition, *others = [values[placeholder] for _, placeholder in self.key_values]
        operator = self._tests[1].operator if others else None
        condition = keys.KeyCondition((partition,), (), operator, tuple(others))
        return keys.bounds(self._select.table, self._select.index, condition)

    @cached_property
    def _form(self) -> Form:
        select, statement = self._select, self._select.statement
        form = Form(statement.operands, select.table.name)
        form.condition("KeyConditionExpression", [test.leaf for test in self._tests])
        form.condition(_FILTER, self._branch.filters)
        form.projection({str(path[0]): None for path in statement.selected.values()})
        if select.index is not None:
            form.members["IndexName"] = select.index.name
        if select.backwards:
            form.members["ScanIndexForward"] = False
        return form
