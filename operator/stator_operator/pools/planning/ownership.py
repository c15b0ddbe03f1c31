"""Checks ownership: an object that somebody else made under one of our names is left alone. Pure.

In: what is to be applied and what has those names now. Out: what may be applied, and the reasons
why the rest may not, which a pool's status and Events say.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, controller, kind_and_name
from stator_operator.pools.planning.actions import Action, Apply, Plan, Reason, taken_text
from stator_operator.pools.reading import is_same_owner


def is_foreign(wanted: Object, present: Object) -> bool:
    """Return whether a present object is somebody else's, so that it may not be applied over.

    Ours has the labels of ours, and no owner or the wanted one: a child whose pool was deleted
    without it, or is being deleted after it, is taken over by a pool of the same name.
    """
    if (owner := controller(present)) is not None:
        wanted_owners = wanted["metadata"].get("ownerReferences", ())
        return not any(is_same_owner(owner, each) for each in wanted_owners)
    labels = present["metadata"].get("labels", {})
    ours = wanted["metadata"]["labels"]
    return any(
        labels.get(name) != ours[name]
        for name in (naming.NAME_LABEL, naming.POOL_LABEL, naming.COMPONENT_LABEL)
    )


def separate(actions: Iterable[Action], present: Mapping[tuple[str, str], Object]) -> Plan:
    """Return the actions that may be carried out, and why the others may not."""
    allowed = Plan()
    for action in actions:
        if isinstance(action, Apply):
            kind, name = kind_and_name(action.body)
            found = present.get((kind, name))
            if found is not None and is_foreign(action.body, found):
                allowed.wait(Reason.NAME_TAKEN, taken_text(kind, name))
                continue
        allowed.do(action)
    return allowed
