"""The second promise: what a release offered to programs is offered still."""

from __future__ import annotations

import json

from released import surface
from released.narrowings import narrowings
from released.releases import HERE, RELEASES
from stator_operator.resources.scaling_schema import has_fitting_units

# What the comparison tells -> why no program that worked can notice it.
HARMLESS: dict[str, str] = {
    f"resource stator.dev/v1alpha1 {spec}: rules has(self.{member}) || !has(oldSelf.{member})": (
        "it holds for every object without this member, which the release did not have"
    )
    for spec in ("StoragePool.spec", "Table.spec.storage")
    for member in ("region", "encryption")
}
HARMLESS |= {
    f"resource stator.dev/v1alpha1 Table.spec: rules {rule}": (
        "without autoScaling, which the release lacked, it says what the rule before it said"
    )
    for rule in (
        has_fitting_units("self"),
        (
            "!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(index,"
            f" {has_fitting_units('index')})"
        ),
    )
}


def test_nothing_that_a_release_offered_is_gone_or_narrower():
    assert RELEASES
    today, found = surface.of(None), {}
    for release in RELEASES:
        found |= narrowings(json.loads((HERE / release / "surface.json").read_text()), today)

    assert {what: how for what, how in found.items() if what not in HARMLESS} == {}
    assert set(HARMLESS) <= set(found), "an excuse that is no longer needed"
