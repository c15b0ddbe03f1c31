"""Decides which parts of an object's spec change its table, and which only follow the table.

An *edit* is a part that differs from the spec before, and that the operator has not mirrored. It
ends when the table has its value, or when a client or another Region changes that part. Only edits
cause steps, so each counts once, however often a spec is sent or read. An edit that may come from
an older state of things, and would cost data or safety, is *withheld* until a person accepts it.
Where spec and table differ in any other part, the table is right, and the object mirrors it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from itertools import count
from typing import Final, NamedTuple

from stator_core.features.operator_api.specs import losses, parts, settings
from stator_core.features.operator_api.specs.desired_table import DesiredTable, body_of
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin, TableSpec
from stator_core.features.operator_api.specs.table_steps import differences
from stator_core.json_types import Members
from stator_core.model.replicas import time_to_live
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.settings import UNITS, Settings, settings_of
from stator_core.model.tables.table import Table

# These need no edit: only a spec sets a period of recovery, and warm units are a lower bound.
_STANDING: Final = (parts.RECOVERY, f"{settings.WARM}:")


class Judged(NamedTuple):
    edits: dict[str, int]  # by part: the version of what the Regions had agreed on as it arrived
    withheld: list[str]  # losses


def judge(
    body: Members,
    desired: DesiredTable,
    claim: Claim,
    known: TableSpec | None,
    holder: Holder,
    table: Table | None,
) -> Judged:
    """Find the edits of a spec that follows `known`. `desired` is its parsed `body`."""
    if table is None:
        return Judged(dict.fromkeys(parts.parts_of(body), 0), [])
    if claim.origin is Origin.MIRRORED:
        return Judged({}, [])
    if known and known.body and holder.table_id in ("", table.table_id):
        changed = parts.changed_parts(known.body, body, claim.mirrored)
        waiting = {*known.edits, *map(losses.part_of, holder.withheld)} - claim.mirrored.keys()
        is_asked = claim.origin is Origin.EDITED or not changed
    else:
        changed = {*parts.parts_of(body), *parts.parts_of(body_of(table))}
        waiting, is_asked = set(), False
    earlier = known.edits if known else {}
    edits = {part: _agreed_version(part, table) for part in sorted(changed | waiting)}
    edits |= {part: earlier[part] for part in earlier.keys() & waiting - changed}
    if claim.origin is Origin.CONFIRMED:
        return Judged(edits, [])
    is_restored = bool(table.replaces or (holder.name and not holder.uid))
    is_restored = is_restored or losses.EXPIRY in holder.withheld
    withheld = [
        loss
        for loss in losses.losses(desired, table, is_restored=is_restored)
        if _causes_steps(losses.part_of(loss), edits)
        and (
            not is_asked or loss in holder.withheld or _undoes_another_region(loss, desired, table)
        )
    ]
    withheld += _withheld_safeguards(desired, claim, holder, table, changed, edits)
    for loss in withheld:
        edits.pop(losses.part_of(loss), None)
    return Judged(edits, withheld)


def remaining(desired: DesiredTable, table: Table, edits: Mapping[str, int]) -> dict[str, int]:
    """Return the edits that the table lacks, and that no other Region has overtaken."""
    differing = differences(desired, table)
    return {
        part: version
        for part, version in edits.items()
        if part in differing and not _is_set_otherwise(part, desired, table, since=version)
    }


def to_change(
    desired: DesiredTable, table: Table, edits: Collection[str], withheld: Collection[str]
) -> set[str]:
    """Name the parts in which steps are still to bring the table to its spec."""
    differing = differences(desired, table) - set(map(losses.part_of, withheld))
    return {part for part in differing if _causes_steps(part, edits)}


def to_mirror(
    desired: DesiredTable, table: Table, edits: Collection[str], withheld: Collection[str]
) -> set[str]:
    """Name the parts in which the object is to follow the table."""
    differing = differences(desired, table) - set(map(losses.part_of, withheld))
    return {part for part in differing if not _causes_steps(part, edits)}


def mirrored(body: Members, table: Table, found: Collection[str]) -> Members:
    """Return the spec with these parts as the table has them, or the first half of that change.

    A Table's schema lets no index, stream or time to live take another's place in one write.
    """
    fixed = (f"{parts.INDEX}:", parts.STREAM, parts.TIME_TO_LIVE)
    if former := [
        part for part in parts.parts_of(body) if part in found and part.startswith(fixed)
    ]:
        return parts.with_parts(body, {}, former)
    return parts.with_parts(body, body_of(table), found)


def final_settings(desired: DesiredTable, part: str) -> Settings:
    """Return what Regions are to agree on for a part whose change can take two steps.

    A value is None if the setting is to go. For any other part the step itself says all.
    """
    kind, _, name = part.partition(":")
    if part == parts.TIME_TO_LIVE:
        return {time_to_live.SETTING: desired.expires_by}
    if kind != parts.INDEX:
        return {}
    final = settings_of(desired.create.table(count(), "", 0.0, "", ""))
    names = *_facts_of(part), *(f"{units}:{name}" for units in UNITS)
    return {setting: final.get(setting) for setting in names}


def _causes_steps(part: str, edits: Collection[str]) -> bool:
    return part in edits or part.startswith(_STANDING)


def _undoes_another_region(loss: str, desired: DesiredTable, table: Table) -> bool:
    """Return whether another member has set this part otherwise, since this one joined.

    Clusters get a commit at different times, so the spec may be the older of the two.
    """
    agreement = Agreement.of(table)
    since = agreement.me.added if agreement else 0
    return _is_set_otherwise(losses.part_of(loss), desired, table, since=since)


def _is_set_otherwise(part: str, desired: DesiredTable, table: Table, *, since: int) -> bool:
    """Return whether another member has given this part another value, after that version."""
    if (agreement := Agreement.of(table)) is None:
        return False
    final = final_settings(desired, part)
    return any(
        agreement.facts[name][1] != agreement.own and agreement.get(name) != final[name]
        for name in _facts_of(part)
        if agreement.version(name) > since
    )


def _agreed_version(part: str, table: Table) -> int:
    agreement = Agreement.of(table)
    return max(map(agreement.version, _facts_of(part)), default=0) if agreement else 0


def _facts_of(part: str) -> list[str]:
    """Name the agreement's facts for a part whose change can cost data."""
    kind, _, name = part.partition(":")
    if kind == parts.INDEX:
        return [f"index:{name}", f"vector:{name}"]
    return [time_to_live.SETTING] if part == parts.TIME_TO_LIVE else []


def _withheld_safeguards(
    desired: DesiredTable,
    claim: Claim,
    holder: Holder,
    table: Table,
    changed: set[str],
    edits: Collection[str],
) -> list[str]:
    """Return what an old copy may not change, until a person edits that very part."""
    found = [
        guard for guard in losses.lost_safeguards(desired, table) if losses.part_of(guard) in edits
    ]
    if claim.deletes > holder.deletes_with(claim.name):
        found.append(losses.DELETION)
    if claim.origin is Origin.EDITED:
        unedited = (guard for guard in found if losses.part_of(guard) not in changed)
        return [guard for guard in unedited if guard in holder.withheld]
    return found if claim.origin is Origin.OUTDATED else []
