"""Keeps policies in force when a table is undeleted under another name.

Its own policies are rewritten. Those of users and roles are not the table's to change, so a name
under which one of their restrictions would end is refused.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Final

from stator_core.model.policies import wildcards
from stator_core.model.policies.checks import Resources
from stator_core.model.policies.decisions import AccessRequest, Match, statements, whole_context
from stator_core.model.policies.normal_form import normalized
from stator_core.model.policies.principal import Principal

_VARIABLE: Final = re.compile(r"\$\{[^{}]*\}")
_PARTS: Final = ("", "/index/*", "/stream/*", "/backup/*")


def renamed(text: str, old_name: str, new_name: str) -> str:
    """Return a valid resource policy so that it says of the new name what it said of the old.

    Raises ValueError if that depends on the value of a variable.
    """
    document, is_changed = json.loads(normalized(text)), False
    old, new = f"table/{old_name}", f"table/{new_name}"
    for statement in document["Statement"]:
        for member in statement.keys() & {"Resource", "NotResource"}:
            written = statement[member]
            patterns = [written] if isinstance(written, str) else written
            moved = [it for each in patterns for it in _moved(each, old, new)]
            if moved != patterns:
                statement[member], is_changed = [*dict.fromkeys(moved)], True
    return normalized(json.dumps(document)) if is_changed else text


def lapsing(principal: Principal, old_arn: str, new_arn: str) -> Match | None:
    """Return a statement that withholds a table or a part of it, but only under its old ARN."""
    context = whole_context(principal, AccessRequest("", old_arn))
    for match in statements(principal, None):
        allows, resources = match.statement.allows, match.statement.resources
        if resources is None or (allows and not resources.negated):
            continue
        for part in (*_PARTS, *_indexes_in(resources)):
            was_withheld = resources.cover(old_arn + part, context) != allows
            if was_withheld and resources.cover(new_arn + part, context) == allows:
                return match
    return None


def _indexes_in(resources: Resources) -> Iterator[str]:
    for template in resources.templates:
        last = wildcards.plain(wildcards.widened(template)).rpartition("/")[2]
        yield f"/index/{last}"


def _moved(pattern: str, old: str, new: str) -> list[str]:
    # A variable has a colon of its own, which ends no field of the ARN.
    fields = _VARIABLE.sub(lambda found: "?" * len(found[0]), pattern).split(":", 5)
    if len(fields) < wildcards.ARN_FIELDS:
        return [pattern]
    start = len(pattern) - len(fields[-1])
    head, resource = pattern[:start], pattern[start:]
    if (rests := _rests(resource, old)) == _rests(resource, new):
        return [pattern]
    # A pattern that missed the table must go on missing it, as the old name now does.
    return [head + new + each for each in rests] or [head + old]


def _rests(pattern: str, table: str) -> list[str]:
    """Return the patterns of what may follow `table` in an ARN that matches, such as `/index/*`."""
    pattern, places = re.sub(r"\*+", "*", pattern), {0}
    for character in table:
        stars = {at for at in places if pattern.startswith("*", at)}
        places |= {at + 1 for at in stars}
        if any(pattern.startswith("${", at) for at in places):
            raise ValueError(f"{pattern} has a variable in the table's name")
        places = stars | {at + 1 for at in places if pattern.startswith((character, "?"), at)}
    # What follows the last star that was reached covers all that is left of the earlier ones.
    last_star = max((at for at in places if pattern.startswith("*", at)), default=0)
    rests = (pattern[at:] for at in sorted(places) if at >= last_star)
    return [each for each in rests if each[:1] in ("", "/", "*", "?", "$")]
