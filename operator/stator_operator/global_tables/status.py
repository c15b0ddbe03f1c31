"""A GlobalTable's status, from the answer of the node's `membership/status.py`. Pure.

Invariant: statistics that only waver change no status.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from stator_operator.backups.outcome import HELD_SECONDS, Blocked, Outcome
from stator_operator.global_tables import ignored
from stator_operator.global_tables.request import is_member, is_strong, witness_of
from stator_operator.kubernetes.conditions import (
    Condition,
    condition_of,
    lag_step,
)
from stator_operator.kubernetes.kinds import Object

AT_REST_SECONDS = 10.0
LAGGING_SECONDS = 60
MESSAGE_CHARACTERS_MAX = 500  # of one Region, which may have written it
_PASSING: Final = {
    "WAITING": ("Joining", "has not joined yet"),
    "JOINING": ("Joining", "is being filled"),
    "LEAVING": ("Leaving", "hands over its last changes"),
}
_NOT_SERVING: Final = ("NoQuorum", "LogLost", "Sealed")
_REMEDIES: Final = {
    "Unreachable": "check its endpoint, or if it is lost for good, {give_up}",
    "ReplicaMissing": "or {give_up}",
    "CertificateRefused": "check the Secret of spec.region.tlsSecretName of both pools",
    "WrongRegion": "correct its name or endpoint",
    "OtherLevel": "set the same image for the pools of all Regions",
    "NotWanted": "apply this GlobalTable there, and the Table unless it is a witness",
    "TablesDiffer": "replicas need the same Table",
    "HasItems": "or set that Region's mergeTableId to its TableId, in every cluster",
}
_HARMLESS: Final = ("Paused", "PausedThere", "Lagging", "ClockSkew")
_OF_LOST_ITEMS: Final = ("Incomplete", "OnlyFullCopy", "NotDeleted")


def blocked(held: Blocked) -> Outcome:
    """Return the outcome of a blocked object.

    Nothing is known then of the links, which go on by themselves.
    """
    unknown = (Condition(each, None, "NotSeen", held.message) for each in ("Ready", "Replicating"))
    fields = {"regions": None, "summary": None}
    return Outcome((held.condition("Accepted"), *unknown), fields, HELD_SECONDS)


def outcome(body: Object, pool: str, own: str, table: Object) -> Outcome:
    """Return the outcome for `table`, which is the answer to `replicas_request`."""
    listed = {each["name"]: each for each in body["spec"]["regions"]}
    here = _loss_state(own, table) or _strong_state(body, own, table)
    found, regions = [here or _own_state(own, listed, table)], []
    for link in table["Regions"]:
        found.append(_link_state(link, listed))
        regions.append({"name": link["Name"], "state": found[-1].reason})
        if "TableId" in link:
            regions[-1]["tableId"] = link["TableId"]
        if "LagSeconds" in link:
            regions[-1]["lagSeconds"] = lag_step(link["LagSeconds"])
    summary = ", ".join(
        f"{each['name']} {each['state']}"
        + (f" {each['lagSeconds']}s" if "lagSeconds" in each else "")
        for each in regions
    )
    replicating = _steadied(_worst(found), body)
    if found[0].reason in _NOT_SERVING:
        ready = Condition("Ready", False, "NotServing", found[0].message)
    elif table["State"] == "ACTIVE":
        ready = Condition("Ready", True, "Member")
    else:
        ready = Condition("Ready", False, "NoFullMember", replicating.message)
    fields = {"pool": pool, "region": own, "regions": regions or None, "summary": summary or None}
    again = AT_REST_SECONDS if replicating.is_so else HELD_SECONDS
    return Outcome((ready, replicating, *ignored.conditions(body, own, table)), fields, again)


def _loss_state(own: str, table: Object) -> Condition | None:
    """Return the condition of a copy that is part of a loss of items, or None.

    No other state may hide which copy lacks items, since people delete tables by it.
    """
    trouble = table.get("Trouble")
    return _troubled(own, table) if trouble and trouble["Reason"] in _OF_LOST_ITEMS else None


def _strong_state(body: Object, own: str, table: Object) -> Condition | None:
    kept = body["spec"].get("keepOnly")
    if table.get("Consistency") == "STRONG" and not is_strong(body):
        text = "has a strong table: delete this object, and apply it with consistency: Strong"
        return _state(own, False, "AnotherGlobalTable", text)
    if kept and not is_member(table):
        return _state(own, None, "Dissolved", "is in no strong table any more: delete this object")
    if ignored.is_kept_named(body, own, table) and "Trouble" not in table:
        return _state(own, None, "Leaving", f"the table ends once {kept} has this keepOnly")
    if own == witness_of(body) and table["State"] == "ABSENT":
        return _state(own, None, "Joining", "waits for the replicas: see their GlobalTables")
    return None


def _own_state(own: str, listed: Object, table: Object) -> Condition:
    if table["State"] == "ABSENT":
        text = "has no such table: apply its Table, or if it is lost, see another Region's status"
        return _state(own, False, "TableUnknown", text)
    entry = listed.get(own, {})
    lost_id = entry.get("givenUpTableId") if entry.get("givenUp") else None
    if lost_id and lost_id == table["TableId"] and not table.get("Returned"):
        how = "but stays until the others agree" if is_member(table) else "and is on its own"
        return _state(own, False, "GivenUp", f"is given up, {how}")
    if own not in listed and not is_member(table):
        return _state(own, False, "NotListed", "is not in spec.regions: add it, or delete this")
    if "Trouble" in table:
        return _troubled(own, table)
    if table["State"] in _PASSING:
        return _passing(own, table)
    if not table["Regions"]:
        return _state(own, None, "Alone", "is the only Region")
    return _state(own, True, "Active", "")


def _link_state(link: Object, listed: Object) -> Condition:
    name = link["Name"]
    if link["Paused"]:
        return _state(name, False, "Paused", "the link is paused, and changes are kept for it")
    if name not in listed and link["State"] != "LEAVING":
        text = f"is still a member: apply this object there too, or {ignored.how_to_give_up(link)}"
        return _state(name, False, "StillMember", text)
    if "Trouble" in link:
        return _troubled(name, link)
    if link["State"] in _PASSING:
        return _passing(name, link)
    if not link["LinkUp"]:
        return _state(name, None, "NotHeard", "has not answered yet")
    if link.get("LagSeconds", 0) >= LAGGING_SECONDS:
        return _state(name, False, "Lagging", "is over a minute behind")
    return _state(name, True, "Active", "")


def _passing(region: str, member: Object) -> Condition:
    reason, text = _PASSING[member["State"]]
    if "WaitsFor" in member:
        text = f"waits for {member['WaitsFor']}, since members join and go one at a time"
    return _state(region, None, reason, text)


def _troubled(region: str, shown: Object) -> Condition:
    trouble = shown["Trouble"]
    reason, text = trouble["Reason"], trouble["Message"][:MESSAGE_CHARACTERS_MAX]
    remedy = f" ({_REMEDIES[reason]})" if reason in _REMEDIES else ""
    return _state(
        region, False, reason, text + remedy.format(give_up=ignored.how_to_give_up(shown))
    )


def _state(region: str, is_so: bool | None, reason: str, text: str) -> Condition:
    return Condition("Replicating", is_so, reason, text and f"{region}: {text}")


def _worst(found: list[Condition]) -> Condition:
    """Return the worst condition, with the messages of all.

    A paused or slow link must not hide a broken one.
    """
    ranked = sorted(
        found, key=lambda it: ((False, None, True).index(it.is_so), it.reason in _HARMLESS)
    )
    return replace(ranked[0], message="; ".join(each.message for each in ranked if each.message))


def _steadied(new: Condition, body: Object) -> Condition:
    """Return the condition with its old message, if the new one differs only in its numbers."""
    old = condition_of(body, new.type)
    if old.get("observedGeneration") != body["metadata"]["generation"]:
        return new
    before, now = (re.sub(r" -?[\d.]+", "", each) for each in (old["message"], new.message))
    return replace(new, message=old["message"]) if before == now else new
