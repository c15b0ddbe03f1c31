"""Picks the Region to authorize a request in, where all Regions are one and it finds no table.

A client can then sign for any Region and reach the same, so the signature must not decide.

Lists, alarms and new or missing tables count in the server's Region, or in the signed one if the
caller's policies name it. A Deny of them holds whichever Region it names.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from stator_core.features.access.authorization.required import Permission
from stator_core.model.policies import wildcards
from stator_core.model.policies.context import REQUESTED_REGION
from stator_core.model.policies.decisions import statements
from stator_core.model.policies.policy import Kind, Statement
from stator_core.model.policies.principal import Principal
from stator_core.model.policies.wildcards import Pattern, Wild


def evaluated_in(principal: Principal, own: str, signed: str) -> str:
    """Return the server's Region, unless the caller's policies were written for the signed one.

    Account policies that tell the two apart decide alone. Otherwise a caller could escape their
    Deny of the server's Region by naming another in a session policy.
    """
    if signed == own:
        return own
    of_account: list[Pattern] = []
    others: list[Pattern] = []
    for match in statements(principal, None):
        conditions = (it for it in match.statement.conditions if it.key == REQUESTED_REGION)
        asked = [one for it in conditions for one in wildcards.filled(it.templates, {})]
        (of_account if match.kind is Kind.ACCOUNT else others).extend(
            (*_regions(match.statement), *asked)
        )
    for patterns in (of_account, others):
        matchers = [*map(wildcards.matcher, patterns)]
        if any(matches(signed) and not matches(own) for matches in matchers):
            return signed
        if any(matches(own) and not matches(signed) for matches in matchers):
            break
    return own


def denied_in(principal: Principal) -> list[str]:
    """Return the Regions that the resources of a Deny name. The request is evaluated there too."""
    found = (
        "".join("" if it is Wild.ANY else "x" if it is Wild.ONE else it for it in pattern)
        for match in statements(principal, None)
        if not match.statement.allows
        and not (match.statement.resources and match.statement.resources.negated)
        for pattern in _regions(match.statement)
    )
    return [*dict.fromkeys(filter(None, found))]


def renamed(needs: list[Permission], there: list[Permission], region: str) -> list[Permission]:
    """Return the further permissions that a request in `region` would need in another Region.

    They are implied, so only a Deny stops them.
    """
    named = {it.resource for it in needs}
    others = (it for it in there if it.resource not in named)
    return [replace(it, is_implied=True, requested_region=region) for it in others]


def _regions(statement: Statement) -> Iterator[Pattern]:
    for template in statement.resources.templates if statement.resources else ():
        if (fields := wildcards.arn_fields(wildcards.widened(template))) and fields[3]:
            yield fields[3]
