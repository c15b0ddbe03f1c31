"""The actions that a policy may name."""

from __future__ import annotations

from stator_core.model.policies.documents import parse
from support.access.policy_words import allow
from support.access.readers import READERS


def test_a_policy_can_name_each_of_stators_own_operations() -> None:
    own = [f"dynamodb:{name}" for name in READERS if name.startswith("Stator")]

    parse(allow(Action=[*own, "dynamodb:StatorExplainAccess"]), "identity")
