"""The operations on parameter groups and subnet groups, and DescribeEvents.

Each takes checked members and raises ServiceError. A subnet group is kept and shown, and no more.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

from stator_core.features.cache.clusters.changes import change
from stator_core.features.cache.clusters.members import contradictory, invalid, page
from stator_core.features.cache.clusters.records import (
    DEFAULT_PARAMETERS,
    DEFAULT_SUBNETS,
    EVENT_SECONDS_MAX,
    PARAMETER_GROUP,
    SUBNET_GROUP,
    TTL_MILLIS,
    Draft,
    ParameterGroup,
    SubnetGroup,
)
from stator_core.features.cache.clusters.site import TTL_MILLIS_MAX, Site
from stator_core.json_types import Json
from stator_core.services import ServiceError

Operation = Callable[[Draft, Site, Json], Json]

PARAMETER_GROUPS_MAX: Final = 20
SUBNET_GROUPS_MAX: Final = 50
SUBNETS_MAX: Final = 20
EVENT_MINUTES: Final = 24 * 60
VPC: Final = "vpc-00000000"
# By AWS's name: the member of a cluster's spec, and what it means.
_PARAMETERS: Final = {
    "query-ttl-millis": ("query_ttl_millis", "How long a page of a Query or Scan is kept"),
    "record-ttl-millis": ("item_ttl_millis", "How long an item is kept"),
}
_NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,254}")
_DEFAULT_PARAMETERS: Final = ParameterGroup(DEFAULT_PARAMETERS, "The default parameter group")
_DEFAULT_SUBNETS: Final = SubnetGroup(DEFAULT_SUBNETS, "The default subnet group")


def parameter_group(draft: Draft, name: str) -> ParameterGroup:
    found = _DEFAULT_PARAMETERS if name == DEFAULT_PARAMETERS else draft.parameter_groups.get(name)
    if found is None:
        raise ServiceError("ParameterGroupNotFoundFault", f"ParameterGroup {name} not found.")
    return found


def subnet_group(draft: Draft, name: str) -> SubnetGroup:
    found = _DEFAULT_SUBNETS if name == DEFAULT_SUBNETS else draft.subnet_groups.get(name)
    if found is None:
        raise ServiceError("SubnetGroupNotFoundFault", f"SubnetGroup {name} not found.")
    return found


def times_to_live(group: ParameterGroup) -> dict[str, int]:
    """Return a parameter group's times to live, as members of a cluster's spec."""
    return {of_spec: group.values.get(it, TTL_MILLIS) for it, (of_spec, _) in _PARAMETERS.items()}


def _create_parameter_group(draft: Draft, _: Site, asked: Json) -> Json:
    name = asked["ParameterGroupName"]
    if name == DEFAULT_PARAMETERS or name in draft.parameter_groups:
        text = f"ParameterGroup {name} already exists."
        raise ServiceError("ParameterGroupAlreadyExistsFault", text)
    _check_name(name)
    if len(draft.parameter_groups) >= PARAMETER_GROUPS_MAX:
        text = f"There are at most {PARAMETER_GROUPS_MAX} parameter groups."
        raise ServiceError("ParameterGroupQuotaExceededFault", text)
    group = draft.parameter_groups[name] = ParameterGroup(name, asked.get("Description", ""))
    draft.note(PARAMETER_GROUP, name, "Parameter group created")
    return {"ParameterGroup": _shown_parameter_group(group)}


def _update_parameter_group(draft: Draft, site: Site, asked: Json) -> Json:
    group = _own_parameter_group(draft, asked["ParameterGroupName"])
    values = dict(map(_parameter, asked["ParameterNameValues"]))
    if not values:
        raise invalid("ParameterNameValues must name a parameter.")
    group = draft.parameter_groups[group.name] = replace(group, values=group.values | values)
    for cluster in list(draft.clusters.values()):
        if cluster.parameter_group == group.name and not cluster.is_deleting:
            change(draft, site, cluster, (), **times_to_live(group))
    for name, value in values.items():
        draft.note(PARAMETER_GROUP, group.name, f"Parameter {name} set to {value}")
    return {"ParameterGroup": _shown_parameter_group(group)}


def _delete_parameter_group(draft: Draft, _: Site, asked: Json) -> Json:
    name = _own_parameter_group(draft, asked["ParameterGroupName"]).name
    if users := [it.name for it in draft.clusters.values() if it.parameter_group == name]:
        text = f"ParameterGroup {name} is in use by {', '.join(users)}."
        raise ServiceError("InvalidParameterGroupStateFault", text)
    del draft.parameter_groups[name]
    draft.note(PARAMETER_GROUP, name, "Parameter group deleted")
    return {"DeletionMessage": f"Parameter group {name} has been deleted."}


def _describe_parameter_groups(draft: Draft, _: Site, asked: Json) -> Json:
    every = (DEFAULT_PARAMETERS, *draft.parameter_groups)
    names, more = page(asked.get("ParameterGroupNames") or every, asked)
    groups = [_shown_parameter_group(parameter_group(draft, name)) for name in names]
    return {"ParameterGroups": groups} | more


def _describe_parameters(draft: Draft, _: Site, asked: Json) -> Json:
    group = parameter_group(draft, asked.get("ParameterGroupName", DEFAULT_PARAMETERS))
    sources = {name: "user" if name in group.values else "system" for name in _PARAMETERS}
    names, more = page((it for it in sources if asked.get("Source") in (None, sources[it])), asked)
    shown = [
        {
            "ParameterName": name,
            "ParameterType": "DEFAULT",
            "ParameterValue": str(group.values.get(name, TTL_MILLIS)),
            "NodeTypeSpecificValues": [],
            "Description": f"{_PARAMETERS[name][1]}, in milliseconds",
            "Source": sources[name],
            "DataType": "integer",
            "AllowedValues": "0-",
            "IsModifiable": "TRUE",
            "ChangeType": "IMMEDIATE",
        }
        for name in names
    ]
    return {"Parameters": shown} | more


def _own_parameter_group(draft: Draft, name: str) -> ParameterGroup:
    if name == DEFAULT_PARAMETERS:
        raise invalid("The default parameter group cannot be changed or deleted.")
    return parameter_group(draft, name)


def _parameter(given: Json) -> tuple[str, int]:
    name, value = given.get("ParameterName"), given.get("ParameterValue") or ""
    if name not in _PARAMETERS:
        raise invalid(f"ParameterName must be {' or '.join(_PARAMETERS)}.")
    if not re.fullmatch(r"[0-9]{1,18}", value) or int(value) > TTL_MILLIS_MAX:
        raise invalid(f"{name} must be a whole number from 0 to {TTL_MILLIS_MAX}.")
    return name, int(value)


def _shown_parameter_group(group: ParameterGroup) -> Json:
    return {"ParameterGroupName": group.name, "Description": group.description}


def _create_subnet_group(draft: Draft, site: Site, asked: Json) -> Json:
    name = asked["SubnetGroupName"]
    if name == DEFAULT_SUBNETS or name in draft.subnet_groups:
        raise ServiceError("SubnetGroupAlreadyExistsFault", f"SubnetGroup {name} already exists.")
    _check_name(name)
    if len(draft.subnet_groups) >= SUBNET_GROUPS_MAX:
        text = f"There are at most {SUBNET_GROUPS_MAX} subnet groups."
        raise ServiceError("SubnetGroupQuotaExceededFault", text)
    group = SubnetGroup(name, asked.get("Description", ""), _subnets(asked["SubnetIds"]))
    draft.subnet_groups[name] = group
    draft.note(SUBNET_GROUP, name, "Subnet group created")
    return {"SubnetGroup": _shown_subnet_group(group, site)}


def _update_subnet_group(draft: Draft, site: Site, asked: Json) -> Json:
    old = _own_subnet_group(draft, asked["SubnetGroupName"])
    subnets = _subnets(asked.get("SubnetIds", old.subnets))
    group = SubnetGroup(old.name, asked.get("Description", old.description), subnets)
    draft.subnet_groups[old.name] = group
    draft.note(SUBNET_GROUP, old.name, "Subnet group updated")
    return {"SubnetGroup": _shown_subnet_group(group, site)}


def _delete_subnet_group(draft: Draft, _: Site, asked: Json) -> Json:
    name = _own_subnet_group(draft, asked["SubnetGroupName"]).name
    if users := [it.name for it in draft.clusters.values() if it.subnet_group == name]:
        text = f"SubnetGroup {name} is in use by {', '.join(users)}."
        raise ServiceError("SubnetGroupInUseFault", text)
    del draft.subnet_groups[name]
    draft.note(SUBNET_GROUP, name, "Subnet group deleted")
    return {"DeletionMessage": f"Subnet group {name} has been deleted."}


def _describe_subnet_groups(draft: Draft, site: Site, asked: Json) -> Json:
    every = (DEFAULT_SUBNETS, *draft.subnet_groups)
    names, more = page(asked.get("SubnetGroupNames") or every, asked)
    groups = [_shown_subnet_group(subnet_group(draft, name), site) for name in names]
    return {"SubnetGroups": groups} | more


def _own_subnet_group(draft: Draft, name: str) -> SubnetGroup:
    if name == DEFAULT_SUBNETS:
        raise invalid("The default subnet group cannot be changed or deleted.")
    return subnet_group(draft, name)


def _subnets(given: Iterable[str]) -> list[str]:
    subnets = list(dict.fromkeys(given))
    if not subnets or "" in subnets:
        raise ServiceError("InvalidSubnet", "SubnetIds must name a subnet, and none is empty.")
    if len(subnets) > SUBNETS_MAX:
        text = f"A subnet group has at most {SUBNETS_MAX} subnets."
        raise ServiceError("SubnetQuotaExceededFault", text)
    return subnets


def _shown_subnet_group(group: SubnetGroup, site: Site) -> Json:
    subnets = [
        {"SubnetIdentifier": it, "SubnetAvailabilityZone": site.region + "abc"[number % 3]}
        for number, it in enumerate(group.subnets)
    ]
    own = {"SubnetGroupName": group.name, "Description": group.description}
    return own | {"VpcId": VPC, "Subnets": subnets}


def _check_name(name: str) -> None:
    if not _NAME.fullmatch(name):
        raise invalid(
            "A group's name has 1 to 255 letters, digits, hyphens and underscores, and begins with"
            " a letter or a digit."
        )


def _describe_events(draft: Draft, _: Site, asked: Json) -> Json:
    """Answer DescribeEvents, with the oldest event first."""
    if "Duration" in asked and ("StartTime" in asked or "EndTime" in asked):
        raise contradictory("Give either Duration, or StartTime and EndTime.")
    seconds = asked.get("Duration", EVENT_MINUTES) * 60
    if not 0 < seconds <= EVENT_SECONDS_MAX:
        raise invalid(f"Duration must be between 1 and {EVENT_SECONDS_MAX // 60} minutes.")
    end = asked.get("EndTime", draft.now)
    start = asked.get("StartTime", end - seconds)
    if start > end:
        raise contradictory("StartTime must not be after EndTime.")
    source = {name: asked[name] for name in ("SourceName", "SourceType") if name in asked}
    found = (
        number
        for number, it in draft.events.items()
        if start <= it["Date"] <= end and source.items() <= it.items()
    )
    numbers, more = page(found, asked)
    return {"Events": [draft.events[each] for each in numbers]} | more


OPERATIONS: Final[dict[str, Operation]] = {
    "CreateParameterGroup": _create_parameter_group,
    "UpdateParameterGroup": _update_parameter_group,
    "DeleteParameterGroup": _delete_parameter_group,
    "DescribeParameterGroups": _describe_parameter_groups,
    "DescribeParameters": _describe_parameters,
    "DescribeDefaultParameters": _describe_parameters,
    "CreateSubnetGroup": _create_subnet_group,
    "UpdateSubnetGroup": _update_subnet_group,
    "DeleteSubnetGroup": _delete_subnet_group,
    "DescribeSubnetGroups": _describe_subnet_groups,
    "DescribeEvents": _describe_events,
}
