"""A Table's `resourcePolicy`, which is JSON text or the same in YAML.

A field of two types is hidden from CEL, so only OpenAPI's keywords check it. Each of them applies
to one type, and lets the others pass. The pool checks the rest when it sets the policy.
"""

from __future__ import annotations

from typing import Any

from stator_core.limits import RESOURCE_POLICY_BYTES_MAX
from stator_core.model.policies.documents import VERSIONS

_KEEP = "x-kubernetes-preserve-unknown-fields"


def _one_of_members(*names: str) -> list[dict[str, Any]]:
    return [{"required": [name]} for name in names]


_STATEMENT: dict[str, Any] = {
    _KEEP: True,
    "properties": {
        "Effect": {
            "type": "string",
            "description": "Allow or Deny.",
            "maxLength": len("Allow"),
            "pattern": "(?i)^(Allow|Deny)$",
        }
    },
    "required": ["Effect"],
    "allOf": [
        {"anyOf": _one_of_members(name, f"Not{name}")}
        for name in ("Principal", "Action", "Resource")
    ],
}
RESOURCE_POLICY_CHECKS: dict[str, Any] = {
    "properties": {
        "Version": {"type": "string", "description": "Its language.", "enum": list(VERSIONS)},
        "Statement": {
            "description": "A statement, or a list of them.",
            **_STATEMENT,
            "items": {"type": "object", "description": "A statement.", **_STATEMENT},
            "minItems": 1,
        },
    },
    "allOf": [
        {"pattern": r"(?s)^\s*(\{.*\}\s*)?$"},
        # A client's policy is mirrored in its normal form, which may have grown beyond the limit.
        {"anyOf": [{"maxLength": RESOURCE_POLICY_BYTES_MAX}, {"pattern": r'^\{"Version":"'}]},
        # A single statement may stand for the policy, and an empty policy removes it.
        {"anyOf": [*_one_of_members("Statement", "Effect"), {"maxProperties": 0}]},
    ],
}
