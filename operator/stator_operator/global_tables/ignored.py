"""Says which `givenUp` or `keepOnly` meets a member that it does not name by TableId. Pure.

That has a condition of its own, because a field that is left over from an earlier loss is harmless,
and must not make a table that replicates look ill.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from stator_operator.global_tables.request import is_member
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object

TYPE: Final = "RemovalIgnored"
_MISSING: Final = "TableIdMissing"
_ANOTHER: Final = "AnotherTableId"


def conditions(body: Object, own: str, table: Object) -> list[Condition]:
    """Return the condition, or none for an object that has never had such a field."""
    found = list(_ignored(body["spec"], _members(own, table)))
    if found:
        reason = _MISSING if any(reason == _MISSING for reason, _ in found) else _ANOTHER
        return [Condition(TYPE, True, reason, "; ".join(text for _, text in found))]
    return [Condition(TYPE, False, "NoneIgnored")] if condition_of(body, TYPE) else []


def is_kept_named(body: Object, own: str, table: Object) -> bool:
    """Return whether `keepOnly` is about this strong table."""
    kept = _members(own, table).get(body["spec"].get("keepOnly"))
    return kept is not None and kept["TableId"] == body["spec"].get("keepOnlyTableId")


def how_to_give_up(link: Object) -> str:
    """Return the words that complete "if it is lost for good, ..." for a member, or any Region."""
    if link.get("Returned"):
        return "run `stator regions give-up`, since givenUp gives a table up only once"
    named = f" and `givenUpTableId: {link['TableId']}`" if "TableId" in link else ""
    return f"list it with `givenUp: true`{named}"


def _members(own: str, table: Object) -> dict[str, Object]:
    others = {link["Name"]: link for link in table["Regions"] if link["State"] != "WAITING"}
    return {own: table, **others} if is_member(table) else {}


def _ignored(spec: Object, members: dict[str, Object]) -> Iterator[tuple[str, str]]:
    for region in spec["regions"]:
        name, table_id = region["name"], region.get("givenUpTableId")
        member = members.get(name) if region.get("givenUp") else None
        if member is not None and (member["TableId"] != table_id or member.get("Returned")):
            way = f"If that Region is lost for good now, {how_to_give_up(member)}"
            yield _said(name, "givenUp", table_id, way)
    name, table_id = spec.get("keepOnly"), spec.get("keepOnlyTableId")
    if name in members and members[name]["TableId"] != table_id:
        line = f"keepOnlyTableId: {members[name]['TableId']}"
        yield _said(name, "keepOnly", table_id, f"To delete all other replicas, set `{line}`")


def _said(region: str, field: str, table_id: str | None, way: str) -> tuple[str, str]:
    cause = "is not about its present replica" if table_id else "names no TableId"
    text = f"{region}: {field} {cause}, and removes nobody. {way}. Otherwise remove {field}"
    return _ANOTHER if table_id else _MISSING, text
