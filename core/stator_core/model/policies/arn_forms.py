"""The forms that ARNs have, and whether a policy's pattern can match any ARN of a form.

A form is text in which `{name}`, `{region}`, `{account}`, `{path}` and `{any}` stand for all that
can be there. AWS: Service Authorization Reference, "Resource types".
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, NamedTuple

from stator_core.model.policies import wildcards
from stator_core.model.policies.wildcards import ARN_FIELDS, Pattern, Wild

_DYNAMODB: Final = "arn:{partition}:dynamodb:{region}:{account}:"
TABLE: Final = _DYNAMODB + "table/{name}"
INDEX: Final = TABLE + "/index/{name}"
STREAM: Final = TABLE + "/stream/{path}"
BACKUP: Final = TABLE + "/backup/{path}"
EXPORT: Final = TABLE + "/export/{path}"
IMPORT: Final = TABLE + "/import/{path}"
GLOBAL_TABLE: Final = "arn:{partition}:dynamodb::{account}:global-table/{name}"
ALL_TABLES: Final = _DYNAMODB + "table/*"
OBJECT: Final = "arn:{partition}:s3:::{name}/{any}"
_OF_IAM: Final = """
    user group role policy oidc-provider saml-provider instance-profile mfa sms-mfa u2f
    server-certificate access-report assumed-role federated-user delegation-request
"""
# By service: all forms, where Stator has resources of that service.
BY_SERVICE: Final = {
    "dynamodb": (TABLE, INDEX, STREAM, BACKUP, EXPORT, IMPORT, GLOBAL_TABLE),
    "application-autoscaling": (
        "arn:{partition}:application-autoscaling:{region}:{account}:scalable-target/{path}",
    ),
    "cloudwatch": (
        "arn:{partition}:cloudwatch:{region}:{account}:alarm:{any}",
        "arn:{partition}:cloudwatch::{account}:dashboard/{any}",
        *(
            f"arn:{{partition}}:cloudwatch:{{region}}:{{account}}:{kind}{{any}}"
            for kind in ("insight-rule/", "metric-stream/", "slo/", "service/", "alarm-mute-rule")
        ),
    ),
    "iam": (
        *(f"arn:{{partition}}:iam::{{account}}:{kind}/{{path}}" for kind in _OF_IAM.split()),
        "arn:{partition}:iam::{account}:root",
        "arn:{partition}:iam::aws:policy/{path}",
    ),
    "s3": (OBJECT, "arn:{partition}:s3:::{name}", "arn:{partition}:s3:{any}:{account}:{any}"),
}


class _Place(NamedTuple):
    """One character of a form. One that `repeats` may also be missing."""

    takes: re.Pattern[str]
    repeats: bool = False


def _some(characters: str, least: int, *, more: bool = True) -> list[_Place]:
    takes = re.compile(characters, re.DOTALL)
    return [_Place(takes)] * least + [_Place(takes, repeats=True)] * more


_PARTS: Final = {
    "partition": [*_some("a", 1, more=False), *_some("w", 1, more=False), *_some("[a-z-]", 1)],
    "region": _some("[a-zA-Z0-9_.-]", 1),
    "account": _some("[0-9]", 12, more=False),
    "name": _some("[a-zA-Z0-9_.-]", 3),
    "path": _some("[!-~]", 1),
    "any": [*_some(".", 0), *_some(r"\S", 1, more=False)],
}


def can_match(pattern: Pattern, form: str) -> bool:
    if pattern == (Wild.ANY,):
        return True
    fields = wildcards.arn_fields(pattern)
    return fields is not None and all(map(_field_can_match, fields, _fields(form)))


def wrong_field(pattern: Pattern, forms: tuple[str, ...]) -> str:
    """Return which field keeps it from matching the form that it comes nearest to."""
    fields = wildcards.arn_fields(pattern) or []
    fits = ([*map(_field_can_match, fields, _fields(form))] for form in forms)
    nearest = max(fits, key=lambda each: (each[-1], sum(each)))
    names = "prefix", "partition", "service", "Region", "account", "resource"
    return names[nearest.index(False)]


@lru_cache(maxsize=256)
def _fields(form: str) -> list[list[_Place]]:
    return [
        [
            place
            for part in re.findall(r"\{\w+\}|.", field)
            for place in _PARTS.get(part[1:-1]) or _some(re.escape(part), 1, more=False)
        ]
        for field in form.split(":", ARN_FIELDS - 1)
    ]


def _field_can_match(pattern: Pattern, places: list[_Place]) -> bool:
    """Return whether a pattern can match a field, by tracking the positions that it can reach."""
    reached = _skipping({0}, places)
    for piece in pattern:
        if piece is Wild.ANY:
            reached = set(range(min(reached), len(places) + 1))
            continue
        for character in piece if isinstance(piece, str) else [None]:
            taking = (
                at
                for at in reached - {len(places)}
                if character is None or places[at].takes.match(character)
            )
            if not (reached := _skipping({at + (not places[at].repeats) for at in taking}, places)):
                return False
    return len(places) in reached


def _skipping(reached: set[int], places: list[_Place]) -> set[int]:
    return reached | {at + 1 for at in reached if at < len(places) and places[at].repeats}
