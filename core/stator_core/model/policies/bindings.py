"""A policy's binding: what tells one writing of a resource or trust policy from every other.

Such a policy names users and roles by ARN, but grants only to those that had the ARNs when it was
written. The account records the bindings that a name was in when its holder gave it up.
"""

from __future__ import annotations

import json
from dataclasses import replace

from stator_core.model.policies.documents import DENY_EVERYBODY, parse
from stator_core.model.policies.normal_form import normalized
from stator_core.model.policies.policy import Kind, Policy, PolicyRefused
from stator_core.text_cache import text_cache


@text_cache(1 << 20)
def bound_text(document: str, revision: str) -> str:
    """Return the text to authorize by. If it grants to a name, its `Id` is its revision."""
    if not grantees(stored_policy(document)):
        return document
    return json.dumps(json.loads(normalized(document)) | {"Id": revision})


@text_cache(1 << 20)
def stored_policy(text: str) -> Policy:
    """Parse a `bound_text`. One that only a newer version can read denies everybody."""
    try:
        policy = parse(text, Kind.RESOURCE, stored=True)
    except PolicyRefused:
        return parse(DENY_EVERYBODY, Kind.RESOURCE)
    return replace(policy, binding=json.loads(text, parse_int=str).get("Id", ""))


def holder_of(arn: str) -> str:
    """Return the ARN of a user, or that of a role without its path, which sessions' ARNs lack."""
    head, _, resource = arn.replace(":sts::", ":iam::").rpartition(":")
    kind, *path = resource.split("/")
    if kind in ("role", "assumed-role") and path:
        return f"{head}:role/{path[-1 if kind == 'role' else 0]}"
    return arn


def grantees(policy: Policy) -> set[str]:
    """Return the users and roles that a policy allows something, or spares from a Deny."""
    granting = (it.principals for it in policy.statements if it.grants)
    named = (holder_of(arn) for each in granting if each for arn in each.aws)
    return {arn for arn in named if ":user/" in arn or ":role/" in arn}
