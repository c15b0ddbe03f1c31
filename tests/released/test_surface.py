"""The second promise: what the latest release offered to programs is offered still."""

from __future__ import annotations

import json

import pytest

from released import surface
from released.narrowings import narrowings
from released.releases import HERE, LATEST
from stator_operator.resources import backup_resources, schedule_schema, table_resource
from stator_operator.resources.policy_schema import RESOURCE_POLICY_CHECKS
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
POOL_SPECS = "StoragePool.spec", "Table.spec.storage"
SMALLER_REQUESTS = "pods request what they were measured to use, and stored objects keep theirs"
NEVER_WORKED = "the pool refused it later; kubernetes/without_nodes/test_verdicts.py shows that"
SCALED = [
    f"Table.spec{part}.autoScaling.{direction}.schedules[]"
    for part in ("", ".globalSecondaryIndexes[]")
    for direction in ("read", "write")
]
SCHEDULED = ["ScheduledBackup.spec", "ScheduledExport.spec", "Rehearsal.spec"]
EARLIER_REFUSALS = {
    **{f"{spec}.schedule": schedule_schema.SCALING_RULES for spec in SCALED},
    **{f"{spec}.schedule": schedule_schema.CRON_RULES for spec in SCHEDULED},
    **{f"{spec}.timeZone": [schedule_schema.TIME_ZONE_RULE] for spec in (*SCALED, *SCHEDULED)},
    "Table.spec.tags[].key": table_resource.TAG_KEY_RULES,
    "Table.spec.tags[].value": [table_resource.TAG_TEXT_RULE],
    "Restore.spec.source.backupArn": [backup_resources.BACKUP_ARN_RULE],
    "Restore.spec.overrides": backup_resources.OVERRIDE_RULES,
}
ACCEPTED |= {
    f"{RESOURCE} {member}: rules {rule.expression}": NEVER_WORKED
    for member, rules in EARLIER_REFUSALS.items()
    for rule in rules
}
ACCEPTED |= {
    f"{RESOURCE} Table.spec.resourcePolicy: allOf {check}": NEVER_WORKED
    for check in RESOURCE_POLICY_CHECKS["allOf"]
}
ACCEPTED |= {
    f"{RESOURCE} {pods}.resources.requests.{amount}: default": SMALLER_REQUESTS
    for pods in (
        "Cache.spec",
        *(f"{spec}{part}" for spec in POOL_SPECS for part in ("", ".gateway", ".supervisor")),
    )
    for amount in ("cpu", "memory")
}
ACCEPTED["chart values.operator: default"] = "the operator requests what it was measured to use"
ACCEPTED["python stator_node.client.RetryPolicy.__init__: default"] = (
    "a call is tried until its timeout, since five attempts do not outlast an election"
)


@pytest.mark.long
def test_nothing_that_the_latest_release_offered_is_gone_or_narrower():
    offered = json.loads((HERE / LATEST / "surface.json").read_text())

    found = narrowings(offered, surface.of(None))

    assert {what: how for what, how in found.items() if what not in ACCEPTED} == {}
    assert set(ACCEPTED) <= set(found), "an excuse that is no longer needed"
