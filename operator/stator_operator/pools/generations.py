"""Tells which generation of StatefulSets and claims is a pool's present one. Pure.

A pool begins with generation 0. It gets another when its data is to be copied to new pods, which
run beside the old ones under other names. The planner sees only the present generation: the highest
that a StatefulSet or a claim has, or that a claim names as its successor. So one annotation begins
a generation, and the record lasts as long as the volumes do.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object, has_labels, is_ending
from stator_operator.pools.planning.actions import Action

_NUMBER = re.compile(r"([0-9]{1,9})(?: |$)")


@dataclass(frozen=True, slots=True)
class Handover:
    """What is to be done and said beyond the present generation.

    While it `changes_generation`, nothing else is planned.
    """

    actions: tuple[Action, ...] = ()
    conditions: tuple[Condition, ...] = ()
    changes_generation: bool = False


def present_generation(pool_name: str, children: Iterable[Object]) -> int:
    numbers = [0]
    for body in storage_objects(pool_name, children):
        if body["kind"] != "Pod" and not is_ending(body):
            successor = body["metadata"].get("annotations", {}).get(naming.SUCCESSOR_ANNOTATION, "")
            numbers += generation_of(body), leading_number(successor)
    return max(numbers)


def storage_objects(pool_name: str, children: Iterable[Object]) -> list[Object]:
    """Return the storage pods, claims and StatefulSets of all generations."""
    labels = naming.selector(pool_name, naming.STORAGE)
    kinds = "Pod", "PersistentVolumeClaim", "StatefulSet"
    return [body for body in children if body["kind"] in kinds and has_labels(body, labels)]


def generation_of(body: Object) -> int:
    if body["kind"] == "StatefulSet":
        labels = body["spec"].get("selector", {}).get("matchLabels", {})
    else:
        labels = body["metadata"].get("labels", {})
    return leading_number(labels.get(naming.GENERATION_LABEL, ""))


def leading_number(text: str) -> int:
    """Return the generation that is a text's first word, or else 0."""
    found = _NUMBER.match(text)
    return 0 if found is None else int(found[1])
