"""A permission that a request needs, and the tables from which its resource is named.

Invariant: a table that exists is judged by its own ARN, whatever Region or account the request
writes, because that table is the one that will be reached.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, TypeAlias

import orjson

from stator_core.errors import ResourceNotFoundException
from stator_core.partiql.plans import Plans
from stator_core.policies.context import REQUEST_TAG, TAG_KEYS, Value, tag_keys
from stator_core.tables.arn import index_arn, region_of, table_arn
from stator_core.tables.table import Table
from stator_core.values.item import AttributeValue

Body: TypeAlias = dict[str, Any]
Keys: TypeAlias = dict[str, Value]
Tags: TypeAlias = tuple[tuple[str, str], ...]


@dataclass(slots=True)
class Need:
    """`tags` and `policy` are the resource's, and `table` is the one that it is of, if known.

    `member` is the number of its statement, where each is refused by itself.
    """

    action: str
    resource: str
    keys: Keys = field(default_factory=dict)
    tags: Tags = ()
    policy: str | None = None
    table: Table | None = None
    member: int = 0

    @property
    def region(self) -> str:
        """That of the resource; empty if it has none."""
        fields = self.resource.split(":", 4)
        return fields[3] if len(fields) > 3 else ""

    @property
    def owner(self) -> str:
        """The resource's account; empty if it has none."""
        fields = self.resource.split(":", 5)
        return fields[4] if len(fields) > 5 and fields[4].isdecimal() else ""

    def having(self, key: str, value: Value) -> Need:
        keys = {**self.keys, key: value}
        return Need(self.action, self.resource, keys, self.tags, self.policy, self.table)


@dataclass(eq=False)
class Ground:
    """The tables as a request that is signed for `region` meets them. `home` is the server's own.

    `is_remote`: they are another Region's. Of those only the keys of replicas are known here.
    """

    find: Callable[[str], Table | None]
    names: Callable[[], Iterable[str]]
    account: str
    region: str
    home: str
    is_remote: bool = False

    @cached_property
    def plans(self) -> Plans:
        return Plans(self._serving)

    def arn(self, name: str) -> str:
        """That which the table has, or would get."""
        table = self.find(name)
        return table_arn(self.region, self.account, name) if table is None else table.arn

    def on_table(
        self, action: str, name: str, keys: Keys | None = None, index: str | None = None
    ) -> Need:
        """A table's tags and policy speak for its indexes too."""
        table, arn = self.find(name), self.arn(name)
        resource = arn if index is None else index_arn(arn, index)
        need = Need(f"dynamodb:{action}", resource, keys or {})
        if table is not None:
            need.table, need.tags, need.policy = table, table.tags, table.policy_text(None)
        return need

    def on_stream(self, action: str, arn: str, keys: Keys | None = None) -> Need:
        """`arn` is a stream's. Conditions see no tags of it."""
        of_table, _, label = arn.partition("/stream/")
        table = self.find(of_table.rpartition("/")[2])
        policy = None if table is None else table.policy_text(label)
        return Need(f"dynamodb:{action}", arn, keys or {}, (), policy, table)

    def is_foreign(self, arn: str) -> bool:
        """Whether a transaction refuses this ARN as another Region's."""
        table = self.find(arn.rpartition("/")[2])
        return region_of(arn) != self.region and (table is None or table.arn != arn)

    def _serving(self, name: str) -> Table:
        table = self.find(name.rpartition("/")[2] if name.startswith("arn:") else name)
        if table is None:
            raise ResourceNotFoundException("Requested resource not found")
        return table


Reader: TypeAlias = Callable[[Body, Ground], list[Need]]  # raises the parser's DynamoDBError


def key_texts(*values: AttributeValue | None) -> tuple[str, ...]:
    """Canonical values as LeadingKeys. What is missing or no key is refused later, for that."""
    texts = (each.get("S", each.get("N", each.get("B"))) for each in values if each)
    return tuple({text: None for text in texts if text is not None})


def request_tags(tags: Tags) -> Keys:
    """The keys of a request that sets these tags."""
    return tag_keys(REQUEST_TAG, dict(tags)) | {TAG_KEYS: tuple(dict(tags))}


def copied(body: Body) -> Body:
    """For a parser that would wipe out how values were written, which the next one must see."""
    try:
        copy: Body = orjson.loads(orjson.dumps(body))
    except orjson.JSONEncodeError:  # Deeper than any value may be.
        return body
    return copy
