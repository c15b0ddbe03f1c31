"""Computes the status of an access object. Pure.

`Accepted`: it has no flaw. `Ready`: the pool's supervisor has it as it is written, and it works.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import Final

from stator_core.features.access.accounts.entities import KINDS as ENTITIES
from stator_core.features.access.manifests.manifest import KEY, KINDS, Flaw, Manifest
from stator_core.features.access.manifests.specs import warning_of
from stator_operator.backups.outcome import Blocked, Outcome
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object

ACCOUNT: Final = "111122223333"  # of every pool: its pods are told no other


def flawed(flaw: Flaw) -> Outcome:
    both = (Condition(each, False, flaw.reason, str(flaw)) for each in ("Accepted", "Ready"))
    return Outcome(tuple(both), {"accessKeyId": None})


def sound(body: Object, manifest: Manifest, held: Blocked | None, now: datetime) -> Outcome | None:
    """Return the outcome for an object without a flaw, or None if its status is still true.

    `held` says why the supervisor has not taken it.
    """
    if manifest.kind == KEY:
        fields = {"accessKeyId": manifest.declared_name}
    else:
        word = ENTITIES[KINDS[manifest.kind]].WORD
        fields = {"arn": f"arn:aws:iam::{ACCOUNT}:{word}/{manifest.name}"}
    if held is None:
        return Outcome((_accepted(manifest), _ready(manifest, now)), fields)
    accepted = condition_of(body, "Accepted")
    is_same = accepted.get("observedGeneration") == body["metadata"]["generation"]
    if is_same and accepted["status"] == "True" and fields.items() <= body["status"].items():
        return None
    return Outcome((held.condition("Ready"),), fields)


def _accepted(manifest: Manifest) -> Condition:
    warning = warning_of(manifest, ACCOUNT)
    return Condition(
        "Accepted", True, "StatementIneffective" if warning else "Accepted", warning or ""
    )


def _ready(manifest: Manifest, now: datetime) -> Condition:
    if manifest.spec.get("disabled"):
        return Condition("Ready", False, "Disabled", "it is refused while spec.disabled is true")
    ends = manifest.spec.get("expiresAt")
    if ends and datetime.fromisoformat(ends.upper()) <= now:
        return Condition("Ready", False, "Expired", "it is refused: spec.expiresAt has passed")
    return Condition("Ready", True, "Active")


def words_of(administrators: str) -> set[str]:
    """Return the words outside comments in a pool's own Secret of keys.

    Its key ids are among them.
    """
    return set(re.findall(r"[\w.@+-]+", re.sub(r"(?m)^\s*#.*", "", administrators)))
