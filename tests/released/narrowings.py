"""What one surface (`surface.py`) takes away from an earlier one. Additions are not told.

Where it cannot be known whether a change narrows, as with a pattern or a rule, it is told.
"""

from __future__ import annotations

from released.answers import cut_to

UPPER_BOUNDS = ("maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties")
LOWER_BOUNDS = ("minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties")
ALTERNATIVES = ("enum", "type", "oneOf", "anyOf")
DEMANDS = ("required", "rules", "allOf")
CHECKS = (
    *("pattern", "format", "const", "multipleOf", "uniqueItems", "items", "propertyNames"),
    *("patternProperties", "dependencies", "contains", "not", "if", "then", "else"),
)


def narrowings(then, now):
    """What was taken away: `thing` or `thing: fact`, each with what it was and is."""
    found = {}
    for thing, old in then.items():
        if (new := now.get(thing)) is None:
            found[thing] = "is gone"
            continue
        for fact in old.keys() | new.keys():
            if fact in DEMANDS:
                added = [each for each in new.get(fact, ()) if each not in old.get(fact, ())]
                found |= {f"{thing}: {fact} {each}": "is new" for each in added}
            elif not _is_kept(fact, old, new):
                found[f"{thing}: {fact}"] = f"was {old.get(fact)!r}, is {new.get(fact)!r}"
    return found


def _is_kept(fact, old, new):
    then, now = old.get(fact), new.get(fact)
    if fact in UPPER_BOUNDS:
        return now is None or (then is not None and now >= then)
    if fact in LOWER_BOUNDS:
        return now is None or (then is not None and now <= then)
    if fact in ALTERNATIVES:
        return now is None or (then is not None and all(each in now for each in then))
    if fact in CHECKS:
        return now in (None, then)
    if fact == "additionalProperties":
        return then is False or now in (None, True, then)
    if fact == "x-kubernetes-list-type":
        return (now or "atomic") == (then or "atomic")
    if fact == "offers":
        return set(then or ()) <= set(now or ())
    return fact not in old or (fact in new and cut_to(then, now) == then)
