"""The managed policies that every account has, as entities that nobody can change."""

from __future__ import annotations

from functools import cache
from hashlib import sha256
from typing import Final

from stator_core.features.access.accounts.by_name import ByName
from stator_core.features.access.accounts.entities import BUILT_IN, ManagedPolicy, identifier
from stator_core.model.policies.managed import ARN_PREFIX, managed_policies, name_of

_SINCE: Final = 1_423_247_940  # 2015-02-06


@cache
def built_in() -> ByName[ManagedPolicy]:
    policies = (
        ManagedPolicy(
            name=BUILT_IN + name_of(arn),
            path="/" + arn.removeprefix(ARN_PREFIX).removesuffix(name_of(arn)),
            id=identifier(ManagedPolicy.PREFIX, sha256(arn.encode()).digest()),
            created=_SINCE,
            is_declared=True,
            versions={"v1": {"document": policy.text, "created": _SINCE}},
        )
        for arn, policy in managed_policies().items()
    )
    return ByName[ManagedPolicy]().changed((each.name, each) for each in policies)
