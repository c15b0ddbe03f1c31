"""Settings that a spec may leave unsaid: policy, key, class, on-demand caps and warm throughput.

In: the members of a table or of a global index, and the table that there is. Out: what a body says
of them, and the change that is still to be made. Invariant: what is not said stays as it is, so
clients may set it. An empty policy or empty caps say that there is none.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_core.model.tables.description import effective_warm_throughput, on_demand_members
from stator_core.model.tables.encryption import wanted_name
from stator_core.model.tables.table import Index, Table
from stator_core.requests.tables import update_table
from stator_core.requests.tables.settings import STANDARD, encryption_of
from stator_core.requests.tables.throughput import REMOVE_CAP, WarmUnits

POLICY: Final = "ResourcePolicy"
KEY: Final = "SSESpecification"
CLASS: Final = "TableClass"
CAPS: Final = "OnDemandThroughput"
WARM: Final = "WarmThroughput"
MEMBERS: Final = (POLICY, KEY, CLASS, CAPS, WARM)


@dataclass(frozen=True, slots=True)
class Capacity:
    """The caps and warm units of a table or global index. None means that the spec does not say."""

    caps: Members | None = None
    warm: WarmUnits | None = None


def take_policy(body: Members) -> str | None:
    """Remove the policy from a body, and give its text. Raises ValidationException.

    The step that sets it checks it: one that a table has already is never refused.
    """
    match body.pop(POLICY, None):
        case None:
            return None
        case str(text):
            return text if text.strip() else ""
        case dict(document):
            return json.dumps(document, ensure_ascii=False) if document else ""
    raise ValidationException(f"{POLICY} is a policy document, or its text in JSON")


def take_capacity(part: Members) -> Capacity:
    """Remove the warm units from the members of a table or index. Raises DynamoDBError.

    They are a lower bound, which provisioned units may pass; CreateTable would refuse that.
    """
    warm = None
    if members := part.pop(WARM, None):
        warm = update_table.parse({"TableName": "any", WARM: members}).warm_throughput
    return Capacity(part.get(CAPS), warm)


def members_of_table(table: Table) -> Members:
    """Return the members for those of a table's policy, key and class that are set."""
    members = {POLICY: table.policy_text(None), KEY: table.sse, CLASS: table.table_class}
    return {name: each for name, each in members.items() if each is not None}


def members_of_capacity(part: Table | Index, *, with_warm: bool) -> Members:
    members: Members = {}
    if caps := on_demand_members(part.on_demand_throughput):
        members[CAPS] = caps
    if with_warm and part.warm_throughput is not None:
        members[WARM] = _warm_members(*part.warm_throughput)
    return members


def table_changes(body: Members, present: Table) -> Iterator[tuple[str, Any]]:
    """Yield the changes of class and key, each as a member of UpdateTable with its value."""
    if CLASS in body and body[CLASS] != (present.table_class or STANDARD):
        yield CLASS, body[CLASS]
    if KEY in body and _key(present.changed(sse=encryption_of(body[KEY]))) != _key(present):
        yield KEY, body[KEY] or {"Enabled": False}


def capacity_changes(
    wanted: Capacity, billing_mode: str, present: Table | Index
) -> Iterator[tuple[str, Members]]:
    """Yield the changes of caps and warm units, for UpdateTable or an index's update."""
    caps = on_demand_members(present.on_demand_throughput)
    if wanted.caps is not None and wanted.caps != caps:
        yield CAPS, dict.fromkeys(caps, REMOVE_CAP) | wanted.caps
    if wanted.warm is not None:
        warm = effective_warm_throughput(billing_mode, present.throughput, present.warm_throughput)
        read, write = map(max, warm, wanted.warm.over(warm))
        if (read, write) != warm:
            yield WARM, _warm_members(read, write)


def _key(table: Table) -> str | None:
    """Return a table's key in a form that can be compared.

    An alias, an identifier and an ARN may name the same key.
    """
    return None if table.sse is None else wanted_name(table)


def _warm_members(read: int, write: int) -> Members:
    return {"ReadUnitsPerSecond": read, "WriteUnitsPerSecond": write}
