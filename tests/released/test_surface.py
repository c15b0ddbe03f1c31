"""The second promise: what the latest release offered to programs is offered still."""

from __future__ import annotations

import json

import pytest

from released import surface
from released.narrowings import narrowings
from released.releases import HERE, LATEST
from stator_operator.resources.pool_schema.gateway import EXPOSED_NEEDS_TLS
from stator_operator.resources.pool_schema.services import SCHEME_NEEDS_CLASS

RESOURCE = "resource stator.dev/v1alpha1"
# What the comparison tells -> why users gain by it. The changelog gives the step.
ACCEPTED = {
    f"{spec}.{member}: rules {rule.expression}": "it refuses only what was exposed unasked"
    for spec in (f"{RESOURCE} StoragePool.spec", f"{RESOURCE} Table.spec.storage")
    for member, rule in (
        ("gateway", EXPOSED_NEEDS_TLS),
        ("gateway.service", SCHEME_NEEDS_CLASS),
        ("region.service", SCHEME_NEEDS_CLASS),
    )
}
ACCEPTED["python stator_node.client.RetryPolicy.__init__: default"] = (
    "a call is tried until its timeout, since five attempts do not outlast an election"
)


@pytest.mark.long
def test_nothing_that_the_latest_release_offered_is_gone_or_narrower():
    offered = json.loads((HERE / LATEST / "surface.json").read_text())

    found = narrowings(offered, surface.of(None))

    assert {what: how for what, how in found.items() if what not in ACCEPTED} == {}
    assert set(ACCEPTED) <= set(found), "an excuse that is no longer needed"
