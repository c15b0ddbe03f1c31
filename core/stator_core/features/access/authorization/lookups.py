"""Resources that a gateway must look up: another Region's table, a scalable target, an alarm.

The process with the catalog answers, or passes the question on to the Region that it is about.
Invariant: the Allows of another Region's resource policy grant nothing, since each Region has its
own users.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final, NamedTuple

from stator_core.errors import ServiceUnavailable
from stator_core.features.access.authorization.required import (
    ALARM,
    ARCHIVED_TABLE,
    DESTINATION,
    EVERY,
    FUNCTION_TARGET,
    KEPT_TABLE,
    OF_TRIGGERS,
    PEERS,
    SENDING,
    TABLE,
    TRIGGER_ITEMS,
    TRIGGER_STREAM,
    Lookup,
    Permission,
    Tags,
)
from stator_core.model.tables.arn import region_of, table_arn
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table

LOOK_UP: Final = "LookUpResources"  # from gateways to their supervisor; clients cannot send it


class Resource(NamedTuple):
    arn: str
    tags: Tags = ()
    policy: str | None = None
    keys: Tags = ()  # of the request's context
    owner: str | None = None


class Away(NamedTuple):
    """The result of a lookup in a Region that did not answer."""

    why: str


# None means that nobody can be asked: the Region is unknown, or has no such kind of resource.
Found = list[Resource] | Away | None


def found_of(told: Any) -> Found:
    """Read a lookup's result from its JSON. Raises TypeError or ValueError."""
    if told is None or isinstance(told, str):
        return None if told is None else Away(told)
    return [
        Resource(arn, _pairs(tags), policy, _pairs(keys), owner)
        for arn, tags, policy, keys, owner in told
    ]


def _pairs(told: Any) -> Tags:
    return tuple((key, value) for key, value in told)


def completed(
    needs: Iterable[Permission], found: Mapping[Lookup, Found], account: str, region: str = ""
) -> Iterator[Permission]:
    """Yield the needs, completed by what was looked up. `account` and `region` are the server's.

    Raises ServiceUnavailable for a Region that the request names and that is unavailable. A replica
    that only follows the request is then not asked: units must be raised just when a Region is
    lost.
    """
    for need in needs:
        resources = None if need.lookup is None else found.get(need.lookup)
        if need.lookup is not None and need.lookup.kind == FUNCTION_TARGET:
            yield from _sending_to(resources)
            continue
        if need.lookup is not None and need.lookup.kind == PEERS:
            yield from _on_peers(need, resources, account)
            continue
        if isinstance(resources, Away) and not need.is_implied:
            raise ServiceUnavailable(resources.why)
        if need.lookup is None or not isinstance(resources, list):
            yield replace(need, is_unanswered=need.lookup is not None)
            continue
        may_lack = need.lookup.kind in (TRIGGER_STREAM, TRIGGER_ITEMS, DESTINATION, ARCHIVED_TABLE)
        if not (resources or may_lack or need.lookup[1:] == (TABLE, EVERY)):
            yield replace(need, is_known=True)
        for each in resources:
            fields = each.arn.split(":", 5)
            arn = ":".join([*fields[:4], account, fields[5]])
            if need.lookup.kind == TABLE:
                arn = table_arn(need.lookup.region, account, each.arn.rpartition("/")[2])
            elif need.lookup.kind in (ALARM, DESTINATION):  # They are found from any Region.
                arn = need.resource
            known = replace(need, keys=need.keys | dict(each.keys), tags=each.tags, is_known=True)
            known.found_owner = each.owner or POOL
            is_here = need.lookup.region in ("", region)
            if is_here and need.lookup.kind in (*OF_TRIGGERS, KEPT_TABLE):
                yield replace(known, resource=each.arn, policy=each.policy)
                continue
            yield replace(known, resource=arn)
            if each.policy is not None:
                yield replace(known, resource=each.arn, policy=each.policy, is_implied=True)


def peers_of(tables: Iterable[Table]) -> Iterator[Resource]:
    """Answer a `PEERS` lookup for these tables. The Region that asks adds its own account."""
    for table in tables:
        for peer in table.replication.peers if table.replication else ():
            yield Resource(table_arn(peer.region, "", table.name))


def _on_peers(need: Permission, peers: Found, account: str) -> Iterator[Permission]:
    """Yield a permission for each replica. Their tags stay unknown."""
    if isinstance(peers, Away):
        raise ServiceUnavailable(peers.why)
    for each in peers or ():
        arn = table_arn(region_of(each.arn), account, each.arn.rpartition("/")[2])
        yield replace(need, resource=arn)


def _sending_to(targets: Found) -> Iterator[Permission]:
    """Yield the permissions to send to a function's targets, whose ARNs determine the action."""
    if isinstance(targets, Away):
        raise ServiceUnavailable(targets.why)
    for each in targets or ():
        yield Permission(SENDING[each.arn.split(":")[2]], each.arn, is_implied=True)
