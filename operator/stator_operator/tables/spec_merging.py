"""Merges a client's change of a table into its object's spec, keeping what others changed.

In: the spec as it is, and the table before and after the client's request, as specs. Out: a merge
patch (RFC 7386) of the spec. Called by `change_plan.py`. Invariants: what the client did not change
is left as it is, element by element where elements have names; a definition that no key needs any
more goes, one that a key needs stays.
"""

from __future__ import annotations

from typing import Any

from stator_core.features.operator_api.specs.table_objects import used_definitions

Spec = dict[str, Any]

# The lists whose elements have names, and the member that is the name.
_NAMED = {"globalSecondaryIndexes": "indexName", "vectorIndexes": "indexName", "tags": "key"}
_DEFINITIONS = "attributeDefinitions"


def spec_patch(spec: Spec, before: Spec, after: Spec) -> Spec:
    """Return the patch of `spec` for the step from `before` to `after`, which may be empty."""
    patch: Spec = {}
    for name in sorted({*before, *after} - {_DEFINITIONS}):
        if before.get(name) == after.get(name):
            continue
        if name in _NAMED:
            merged = _merged(_NAMED[name], *(each.get(name, []) for each in (spec, before, after)))
            wanted: Any = merged or None
        else:
            wanted = after.get(name)
        if wanted != spec.get(name):
            patch[name] = _replacing(spec.get(name), wanted)
    definitions = _definitions(spec, patch, after)
    if definitions != used_definitions(spec):
        patch[_DEFINITIONS] = definitions
    return patch


def _replacing(present: Any, wanted: Any) -> Any:
    """Return the merge patch that replaces `present` with `wanted`.

    A merge patch keeps the members of an object that it does not name, so these are set to None.
    """
    if isinstance(present, dict) and isinstance(wanted, dict):
        return dict.fromkeys(present) | wanted
    return wanted


def _changed(present: Spec, before: Spec, after: Spec) -> Spec:
    """Return an element with the client's changes to its members applied."""
    changes = {
        name: after.get(name) for name in before | after if before.get(name) != after.get(name)
    }
    return {name: each for name, each in (present | changes).items() if each is not None}


def _merged(name: str, present: list[Spec], before: list[Spec], after: list[Spec]) -> list[Spec]:
    """Return the present elements, with the client's removals, changes and additions applied."""
    old = {each[name]: each for each in before}
    new = {each[name]: each for each in after}
    kept = []
    for each in present:
        known = each[name]
        if known in old and known not in new:
            continue
        kept.append(_changed(each, old.get(known, {}), new[known]) if known in new else each)
    there = {each[name] for each in kept}
    added = [each for known, each in new.items() if known not in there and each != old.get(known)]
    return kept + added


def _definitions(spec: Spec, patch: Spec, after: Spec) -> list[Spec]:
    """Return the definitions that the patched spec's keys need. The spec's own take precedence."""
    known = {each["attributeName"]: each for each in used_definitions(spec)}
    for each in after[_DEFINITIONS]:
        known.setdefault(each["attributeName"], each)
    return used_definitions({**spec, **patch, _DEFINITIONS: list(known.values())})
