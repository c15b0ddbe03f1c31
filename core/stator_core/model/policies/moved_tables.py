"""Keeps a policy's restrictions when a pool's restore gives streams or tables other ARNs."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from itertools import compress
from typing import Any

from stator_core.model.policies import documents, wildcards
from stator_core.model.policies.normal_form import normalized
from stator_core.model.policies.policy import Kind, PolicyRefused


def lapses(text: str, old_regions: Collection[str], new_region: str) -> bool:
    """Return whether a valid policy withholds tables of an old Region, but not those of the new."""
    for statement in json.loads(normalized(text))["Statement"]:
        _, patterns = _withheld(statement)
        covers = [wildcards.arn_matcher(_pattern(each)) for each in patterns]
        for fields in (each.split(":") for each in patterns if each.count(":") >= 3):
            service, region = (wildcards.matcher(_pattern(each)) for each in fields[2:4])
            if service("dynamodb") and any(map(region, old_regions)) and not region(new_region):
                moved = ":".join([*fields[:3], new_region, *fields[4:]])
                if moved not in patterns and not any(each(moved) for each in covers):
                    return True
    return False


def with_new_streams(text: str, successors: Mapping[str, str]) -> str:
    """Return a valid policy so that it withholds the successor of each stream that it withholds.

    `successors` has the restored table's ARN by its old stream's. A new label is not known before
    the table is filled, so all of that table's streams are added. No Allow grants more.
    """
    document, is_changed = json.loads(normalized(text)), False
    for statement in document["Statement"]:
        member, patterns = _withheld(statement)
        covers = [wildcards.arn_matcher(_pattern(each)) for each in patterns]
        dated = compress(covers, map(_may_depend_on_label, patterns))
        wanted = {f"{new}/stream/*" for it in dated for old, new in successors.items() if it(old)}
        if missing := sorted(arn for arn in wanted if not any(each(arn) for each in covers)):
            statement[member], is_changed = [*patterns, *missing], True
    return normalized(json.dumps(document)) if is_changed else text


def for_new_stream(text: str, old_arn: str, old_label: str, arn: str, label: str) -> str:
    """Return a stream's policy for its successor. The ARNs are those of their tables."""
    text = text.replace(old_label, label)
    try:
        documents.parse(text, Kind.RESOURCE, stored=True)
    except PolicyRefused:  # A stored text need not be a policy.
        return text
    return with_new_streams(text, {f"{old_arn}/stream/{old_label}": arn})  # for parts of the label


def _may_depend_on_label(pattern: str) -> bool:
    """Return whether a pattern may depend on a stream's label.

    Few do, so the others need not be tried on thousands of streams.
    """
    is_open = pattern == "*" or pattern.endswith("/*")
    return not is_open and any(each in pattern for each in ("/stream/", "*", "?"))


def _withheld(statement: Mapping[str, Any]) -> tuple[str, list[str]]:
    """Return the member with the resources of a Deny or the exceptions of an Allow, and those."""
    member = "Resource" if statement["Effect"] == "Deny" else "NotResource"
    named = statement.get(member, [])
    return member, [named] if isinstance(named, str) else named


def _pattern(text: str) -> wildcards.Pattern:
    return wildcards.widened(wildcards.template(text))
