"""A permission that a request requires, and the table lookup that names its resource.

Invariant: a table that exists is evaluated by its own ARN, whatever Region or account the request
writes, because that table is the one that will be reached.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import orjson

from stator_core.errors import ResourceNotFoundException
from stator_core.json_types import Body
from stator_core.model.feeds.deleted_tables import holder_of_policy, owner_of_stream
from stator_core.model.policies import context
from stator_core.model.policies.bindings import bound_text
from stator_core.model.policies.context import REQUEST_TAG, TAG_KEYS, Value, tag_keys
from stator_core.model.policies.documents import CLOSED
from stator_core.model.tables.arn import index_arn, table_arn
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table
from stator_core.model.values.item import AttributeValue
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.references.resolver import is_foreign

if TYPE_CHECKING:
    from stator_core.requests.partiql.plans import Plans

type Keys = dict[str, Value]
type Tags = tuple[tuple[str, str], ...]

TABLE, TARGET, ALARM = "table", "target", "alarm"  # the kinds that can be looked up
DESTINATION: Final = "destination"  # a queue or topic by its ARN; it is found only if it is bound
# The queue, topic or objects that a function is bound to. The name is UUID/FUNCTION, and without
# FUNCTION it is that mapping's.
FUNCTION_TARGET: Final = "function's target"
# The tables that a restore may read, and that only the archive has. The name is the JSON of
# [table, time or null, SourceTableId, ClientToken]; the last two may be empty.
ARCHIVED_TABLE: Final = "archived table"
# The deleted tables that a request may reach. The name is TABLE/TARGET/TABLE_ID, and the last two
# may be empty. With TARGET they have that name, and no policy.
KEPT_TABLE: Final = "kept table"
# The other replicas of a table that the gateway lacks, or of every table. Only their ARNs are told.
PEERS: Final = "peers"
# What sending needs, by the service in an ARN.
SENDING: Final = {"sqs": "sqs:SendMessage", "sns": "sns:Publish", "s3": "s3:PutObject"}
# Those by a trigger's UUID: itself, its table, its stream, and its table if it gets items.
MAPPING, TRIGGER_TABLE = "mapping", "trigger's table"
TRIGGER_STREAM, TRIGGER_ITEMS = "trigger's stream", "trigger's items"
OF_TRIGGERS: Final = (MAPPING, TRIGGER_TABLE, TRIGGER_STREAM, TRIGGER_ITEMS)
WITH_POLICIES: Final = (TABLE, KEPT_TABLE, TRIGGER_TABLE, TRIGGER_STREAM, TRIGGER_ITEMS)
EVERY: Final = "*"  # as the name of a table
# What amounts to reading and writing all items of a table.
ON_ITEMS: Final = (
    "Scan", "Query", "GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem",
)  # fmt: skip
# A resource policy for copies of items whose own policies are not known or do not cover them.
ONLY_ADMINISTRATORS: Final = orjson.dumps({"Statement": CLOSED}).decode()
_OF_ITEMS: Final = frozenset((context.LEADING_KEYS, context.ATTRIBUTES))
_OF_SCHEMA: Final = _OF_ITEMS | {context.FULL_TABLE_SCAN}


class Lookup(NamedTuple):
    """A resource that the gateway does not know: see `lookups.py`. `region` may be empty."""

    region: str
    kind: str
    name: str


@dataclass(slots=True)
class Permission:
    """An action on a resource that a request must be allowed.

    `tags` and `policy` are the resource's, and `table` is the table that it belongs to, if known.
    `member` is the number of its statement, where statements are refused one by one. If it
    `is_implied`, it needs no Allow, and only a Deny stops it. Unless it `is_known`, the resource's
    tags are missing. If it `is_of_any_item`, the items' keys and attributes are not known yet.
    """

    action: str
    resource: str
    keys: Keys = field(default_factory=dict)
    tags: Tags = ()
    policy: str | None = None
    table: Table | None = None
    found_owner: str | None = None  # where the resource's owner need not be that of `table`
    member: int = 0
    is_implied: bool = False
    is_known: bool = True
    is_of_any_item: bool = False
    is_unanswered: bool = False  # Its lookup was tried in vain.
    lookup: Lookup | None = None
    requested_region: str = ""  # where it is not that of the resource
    missing_table: str = ""  # the name of the table that it needs, if that is not known here
    implied_by: str = ""  # It needs no Allow if one names this action, without a wildcard.
    new_name: str = ""  # The table gets it, which must end none of the caller's restrictions.
    note: str = ""  # It ends the message of a refusal, and says why the request needs this.

    @property
    def region(self) -> str:
        """The resource's Region; empty if it has none."""
        fields = self.resource.split(":", 4)
        return fields[3] if len(fields) > 3 else ""

    @property
    def account(self) -> str:
        """The resource's account; empty if it has none."""
        fields = self.resource.split(":", 5)
        return fields[4] if len(fields) > 5 and fields[4].isdecimal() else ""

    @property
    def owner(self) -> str | None:
        """The resource's owner, or None if there is no such resource.

        One that has no owner, or that is not known here, is no team's.
        """
        if self.found_owner is not None:
            return self.found_owner
        if self.table is not None:
            return self.table.owner or POOL
        return None if self.is_known else POOL

    @property
    def resource_keys(self) -> context.Context:
        """The condition keys that follow from the resource."""
        return {**tag_keys(context.RESOURCE_TAG, dict(self.tags)), context.OWNER: self.owner}

    def lacks(self, key: str) -> bool:
        """Return whether this condition key may have a value that is not known here."""
        if self.is_of_any_item and key in _OF_ITEMS:
            return True
        if key in _OF_SCHEMA:
            return not self.is_known and self.table is None and context.ATTRIBUTES in self.keys
        return not self.is_known and key.startswith(context.RESOURCE_TAG)

    def having(self, key: str, value: Value) -> Permission:
        return replace(self, keys={**self.keys, key: value})

    def of_action(self, action: str) -> Permission:
        return replace(self, action=action)


@dataclass(eq=False)
class TableLookup:
    """Finds tables for a request that is evaluated in `region`, and was `signed` for a Region.

    With `is_remote` the tables are in another Region, and only the keys of replicas are known here.
    """

    find: Callable[[str], Table | None]
    names: Callable[[], Iterable[str]]
    account: str
    region: str
    signed: str
    has_regions: bool = False
    is_remote: bool = False
    is_strict: bool = False
    deleted: Callable[[], Iterable[Table]] = tuple  # also those that were undeleted since

    @cached_property
    def plans(self) -> Plans:
        from stator_core.requests.partiql.plans import Plans  # One process starts without it.

        return Plans(self._serving)

    def arn(self, name: str) -> str:
        """Return the ARN that the table has, or would get if it were created."""
        table = self.find(name)
        return table_arn(self.region, self.account, name) if table is None else table.arn

    def on_table(
        self, action: str, name: str, keys: Keys | None = None, index: str | None = None
    ) -> Permission:
        """Return the permission on a table or index.

        A table's tags and policy cover its indexes.
        """
        table, arn = self.find(name), self.arn(name)
        if self.is_remote and table is not None and index is not None:
            read = table.index(index)
            # The other Region may be ahead or behind, and have this index with any key.
            table = table if read is not None and read.status in ("ACTIVE", "UPDATING") else None
        resource = arn if index is None else index_arn(arn, index)
        need = Permission(f"dynamodb:{action}", resource, keys or {}, is_known=not self.is_remote)
        if table is None:
            need.missing_table = name
        else:
            need.table, need.tags, need.policy = (
                table,
                table.tags,
                policy_in_force(table, None),
            )
        return need

    def for_tags(self, *needs: Permission) -> list[Permission]:
        """Return the permissions to tag a new resource.

        Only `--strict` wants an Allow, like AWS.
        """
        return [*needs] if self.is_strict else implied(*needs)

    def on_stream(self, action: str, arn: str, keys: Keys | None = None) -> Permission:
        """Return the permission on a stream, whose table may be deleted. Conditions see no tags."""
        of_table, _, label = arn.partition("/stream/")
        name = of_table.rpartition("/")[2]
        table = holder_of_policy(self.deleted(), name, label) or self.find(name)
        policy = None if table is None else policy_in_force(table, label)
        need = Permission(f"dynamodb:{action}", arn, keys or {}, (), policy, table)
        need.found_owner = owner_of_stream(self.find(name), self.deleted(), name, label)
        if self.is_remote and table is None:
            need.found_owner = POOL
        return need

    def on_new_table(self, action: str, name: str, keys: Keys | None = None) -> list[Permission]:
        """Return the permissions on a new table, also in the signed Region, which its ARN gets."""
        regions = dict.fromkeys((self.region, self.signed))
        arns = (table_arn(each, self.account, name) for each in regions)
        return [Permission(f"dynamodb:{action}", arn, keys or {}) for arn in arns]

    def on_each_table(self, action: str) -> list[Permission]:
        if self.is_remote:
            return [self.looked_up(Permission(f"dynamodb:{action}", self.arn(EVERY)), TABLE, EVERY)]
        return [self.on_table(action, name) for name in self.names()]

    def on_replica(self, action: str, name: str, region: str) -> Permission:
        """Return the permission on the table of this name in `region`, replica or not."""
        if self.has_regions and region == self.region:
            return self.on_table(action, name)
        need = Permission(f"dynamodb:{action}", table_arn(region, self.account, name))
        return self.looked_up(need, TABLE, name, region) if self.has_regions else need

    def on_peers(self, action: str, name: str) -> list[Permission]:
        """Return implied permissions on the other replicas of a global table."""
        table = self.find(name)
        if table is None and self.has_regions:
            need = Permission(f"dynamodb:{action}", self.arn(name))
            return implied(self.looked_up(need, PEERS, name))
        peers = table.replication.peers if table and table.replication else ()
        return implied(*(self.on_replica(action, name, each.region) for each in peers))

    def looked_up(
        self, need: Permission, kind: str, name: str, region: str | None = None
    ) -> Permission:
        region = region or (self.region if self.has_regions else "")
        return replace(need, is_known=False, lookup=Lookup(region, kind, name))

    def is_foreign(self, arn: str) -> bool:
        return is_foreign(self.find, self.signed, arn)

    def _serving(self, name: str) -> Table:
        table = self.find(table_name_of(name))
        if table is None:
            raise ResourceNotFoundException("Requested resource not found")
        return table


# It raises the parser's DynamoDBError.
type Reader = Callable[[Body, TableLookup], list[Permission]]
type Readers = Mapping[str, Reader]  # by operation


def policy_in_force(table: Table, stream_label: str | None) -> str | None:
    """Return the text to authorize by: of a stream's policy, or with None the table's own."""
    policy = table.policy_of(stream_label)
    return None if policy is None else bound_text(policy.document, policy.revision)


def on_all(action: str, service: str = "dynamodb") -> Reader:
    """Return the reader of an operation that names no resource."""
    return lambda _body, _table_lookup: [Permission(f"{service}:{action}", "*")]


def implied(*needs: Permission) -> list[Permission]:
    return [replace(need, is_implied=True) for need in needs]


def key_texts(*values: AttributeValue | None) -> tuple[str, ...]:
    """Return canonical values as LeadingKeys.

    Missing and invalid keys are left out, because the request is refused for them later.
    """
    texts = (each.get("S", each.get("N", each.get("B"))) for each in values if each)
    return tuple({text: None for text in texts if text is not None})


def request_tags(tags: Tags) -> Keys:
    """Return the condition keys of a request that sets these tags."""
    return tag_keys(REQUEST_TAG, dict(tags)) | {TAG_KEYS: tuple(dict(tags))}


def tagging_keys(asked: Body) -> Keys:
    """Return the tags' condition keys for a checked request to another service.

    Some services send tags as a map, and others as a list.
    """
    if "TagKeys" in asked:
        return {TAG_KEYS: tuple(asked["TagKeys"])}
    tags = asked.get("Tags") or {}
    if isinstance(tags, list):
        tags = {each.get("Key", ""): each.get("Value", "") for each in tags}
    return request_tags(tuple(tags.items()))


def copied(body: Body) -> Body:
    """Return a deep copy of the body.

    A parser rewrites values in place, and the next parser must see how they were written.
    """
    try:
        copy: Body = orjson.loads(orjson.dumps(body))
    except orjson.JSONEncodeError:  # Deeper than any value may be.
        return body
    return copy
