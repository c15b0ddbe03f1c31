"""The clause about the audit: no answered change is missing from it, and no secret is in it."""

import re
from collections import Counter

import orjson

from simulation.product.client import ADMINISTRATOR
from simulation.promise import PromiseBroken

CHANGES = re.compile(
    "(Stator)?(Create|Update|Delete|Put|Tag|Restore|Export|Import|Start|Enable|Disable|Register"
    "|Deregister|Recover|Finalize|Undelete|Purge)(?!Item)"
)


def changes_are_on_record(run):
    """The record of an outcome may wait in a gateway, and die with it, while the audit fails."""
    has_failed = any(name == "audit_outage" for name, _ in run.faults)
    for region in run.regions if "audit" in run.plan.features else ():
        lines = region.outside.audit
        if any(ADMINISTRATOR.secret_access_key.encode() in it or b"cold" in it for it in lines):
            raise PromiseBroken(f"the audit shows a secret or an item's value: {region}")
        events = {it["eventID"]: it for it in map(orjson.loads, lines)}.values()
        answered = Counter(it for it in region.outside.answered if CHANGES.match(it[0]))
        for kind in ("StatorIntent",) if has_failed else ("StatorIntent", "AwsApiCall"):
            recorded = Counter(
                (it["eventName"], (it.get("requestParameters") or {}).get("tableName"))
                for it in events
                if it["eventType"] == kind and "errorCode" not in it
            )
            if missing := answered - recorded:
                raise PromiseBroken(f"a change is not in the audit: {kind} of {missing}")
        run.counts["changes audited"] += answered.total()
