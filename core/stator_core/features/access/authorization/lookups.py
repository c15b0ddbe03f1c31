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
    EVERY,
    TABLE,
    Lookup,
    Permission,
    Tags,
)
from stator_core.model.tables.arn import table_arn

LOOK_UP: Final = "LookUpResources"  # from gateways to their supervisor; clients cannot send it


class Resource(NamedTuple):
    arn: str
    tags: Tags = ()
    policy: str | None = None


class Away(NamedTuple):
    """The Region has not answered."""

    why: str


# None: whoever was asked is of an earlier release.
Found = list[Resource] | Away | None


def found_of(told: Any) -> Found:
    """Of its JSON. Raises TypeError or ValueError."""
    if told is None or isinstance(told, str):
        return None if told is None else Away(told)
    return [Resource(arn, tuple((k, v) for k, v in tags), policy) for arn, tags, policy in told]


def completed(
    needs: Iterable[Permission], found: Mapping[Lookup, Found], account: str
) -> Iterator[Permission]:
    """The needs with what was looked up.

    Raises ServiceUnavailable for a Region that the request names and that is away. A replica that
    only follows the request is then not asked: units must be raised just when a Region is lost.
    """
    for need in needs:
        resources = None if need.lookup is None else found.get(need.lookup)
        if isinstance(resources, Away) and not need.is_implied:
            raise ServiceUnavailable(resources.why)
        if need.lookup is None or not isinstance(resources, list):
            yield need
            continue
        if not resources and need.lookup.name != EVERY:
            yield replace(need, is_known=True)
        for each in resources:
            fields = each.arn.split(":", 5)
            arn = ":".join([*fields[:4], account, fields[5]])
            if need.lookup.kind == TABLE:
                arn = table_arn(need.lookup.region, account, each.arn.rpartition("/")[2])
            elif need.lookup.kind == ALARM:  # It is found by its name from any Region.
                arn = need.resource
            known = replace(need, tags=each.tags, is_known=True)
            yield replace(known, resource=arn)
            if each.policy is not None:
                yield replace(known, resource=each.arn, policy=each.policy, is_implied=True)
