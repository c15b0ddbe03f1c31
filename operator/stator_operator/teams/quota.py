"""Decides whether a new or changed table fits into its team's quota. Pure.

A change that asks for nothing more is always admitted, so a team above a lowered quota can still
edit its tables. Units count until the table has really given them up, because DynamoDB's rules
may delay a decrease for hours.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NotRequired, TypedDict

from stator_core.features.operator_api.specs.reserved_units import (
    UNCAPPED,
    ReservedUnits,
    reserved_units,
)
from stator_core.features.triggers import dead_letters
from stator_operator.kubernetes.kinds import Object
from stator_operator.teams.shares import NotAllowed, Team


class Usage(TypedDict):
    """What GET /v1/usage says of one table."""

    uid: str | None  # of the last Table that managed it
    wanted: ReservedUnits | None  # by that Table's accepted spec
    present: ReservedUnits | None  # None until the table is created
    kms_key: str | None
    is_filling: NotRequired[bool]


def check_quota(
    team: Team, body: Object, tables: Mapping[str, Usage], *, keeps_indexes: bool = False
) -> None:
    """Raise NotAllowed unless the table in `body` fits the quota beside the team's `tables`.

    `keeps_indexes` says that the table's indexes may stay even if `body` lacks them.
    """
    _check_tables(team, body["TableName"], tables)
    for direction, asked in reserved_units(body).items():
        _check_units(team, body["TableName"], direction, asked, tables, keeps_indexes=keeps_indexes)


def check_restore(team: Team, body: Object, tables: Mapping[str, Usage], source: str) -> None:
    """Raise NotAllowed unless a restored table fits into the team's quota.

    It may borrow the units of its source, which it usually replaces. That takes the team above its
    quota, so it borrows nothing more until one of the two is gone. Bytes count only as they arrive,
    so under a storage quota restores take turns.
    """
    name, quota = body["TableName"], team.spec.get("quota", {})
    filling = [other for other, each in tables.items() if each.get("is_filling") and other != name]
    if filling and "storage" in quota:
        text = "a team with a storage quota restores one table at a time"
        raise NotAllowed("Postponed", f"it waits for table {filling[0]}: {text}")
    _check_tables(team, name, tables)
    for direction, asked in reserved_units(body).items():
        borrows = not filling and _used(tables, direction) <= quota.get(f"{direction}Units", 0)
        counted = {other: it for other, it in tables.items() if not (borrows and other == source)}
        _check_units(team, name, direction, asked, counted)


def _check_tables(team: Team, name: str, tables: Mapping[str, Usage]) -> None:
    def counts(each: str) -> bool:
        """Return whether this table counts. A table and its dead letters count as one."""
        source = each.removesuffix(dead_letters.SUFFIX)
        return source == each or source not in tables or source.endswith(dead_letters.SUFFIX)

    limit, used = team.spec.get("quota", {}).get("tables"), sum(map(counts, tables))
    if limit is not None and used >= limit and name not in tables and counts(name):
        raise NotAllowed(
            "QuotaExceeded",
            f"the namespace has {used} of its {limit} tables, including retained ones: delete one"
            f" with the deletionPolicy Delete, or have {team.setting('quota.tables')} raised",
        )


def _check_units(
    team: Team,
    name: str,
    direction: str,
    asked: dict[str, int],
    tables: Mapping[str, Usage],
    *,
    keeps_indexes: bool = False,
) -> None:
    field = f"{direction}Units"
    limit, own = team.spec.get("quota", {}).get(field), tables.get(name)
    granted = _in(own["wanted"] or own["present"], direction) if own else {}
    if limit is None or all(units <= granted.get(part, 0) for part, units in asked.items()):
        return
    present = _in(own["present"], direction) if own else {}
    if not keeps_indexes:  # Those that the spec lacks are then deleted before any units rise.
        present = {part: present.get(part, 0) for part in asked}
    needed = _total(asked, present)
    others = _used({other: each for other, each in tables.items() if other != name}, direction)
    if needed + others <= limit:
        return
    remedy = "lower the units"
    if UNCAPPED[direction] in asked.values():
        remedy = (
            f"set onDemandThroughput.max{direction.title()}RequestUnits of the table and of each"
            f" global index (one without counts as {UNCAPPED[direction]})"
        )
    elif sum(asked.values()) + others <= limit:
        remedy = "apply the decreases first and the increases afterwards"
    raise NotAllowed(
        "QuotaExceeded",
        f"table {name} needs {needed} {direction} units, and the namespace's other tables have"
        f" {others} of its {limit}: {remedy}, or have {team.setting(f'quota.{field}')} raised",
    )


def _used(tables: Mapping[str, Usage], direction: str) -> int:
    return sum(
        _total(_in(it["wanted"], direction), _in(it["present"], direction))
        for it in tables.values()
    )


def _in(units: ReservedUnits | None, direction: str) -> dict[str, int]:
    return {} if units is None else units[direction]


def _total(wanted: dict[str, int], present: dict[str, int]) -> int:
    return sum(max(wanted.get(part, 0), present.get(part, 0)) for part in wanted | present)
