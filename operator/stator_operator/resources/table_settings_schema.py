"""A Table's fields that may be left unsaid: policy, key, class, on-demand caps, warm throughput.

Read by `table_resource.py`. Invariant: none has a default, so an object that does not say one
leaves it as clients have set it.
"""

from __future__ import annotations

from stator_core.model.tables.encryption import KEY_CHARACTERS_MAX
from stator_core.requests.members.constraints import TABLE_CLASS
from stator_operator.resources.policy_schema import RESOURCE_POLICY_CHECKS
from stator_operator.resources.schema import (
    Boolean,
    Document,
    Field,
    Integer,
    Rule,
    Structure,
    Text,
)

_STAYS = "Without it, what is set stays."
_READ_UNITS = Integer("Read units per second.", 1)
_WRITE_UNITS = Integer("Write units per second.", 1)

ON_DEMAND_THROUGHPUT = Structure(
    f"Caps, with the billing mode PAY_PER_REQUEST. An empty object removes them. {_STAYS}",
    {
        "maxReadRequestUnits": _READ_UNITS,
        "maxWriteRequestUnits": _WRITE_UNITS,
    },
)
CAPACITY: dict[str, Field] = {
    "onDemandThroughput": ON_DEMAND_THROUGHPUT,
    "warmThroughput": Structure(
        "The units that it is ready for, at least. They never go down.",
        {
            "readUnitsPerSecond": _READ_UNITS,
            "writeUnitsPerSecond": _WRITE_UNITS,
        },
    ),
}

SETTINGS: dict[str, Field] = {
    **CAPACITY,
    "tableClass": Text(f"The class, which decides its prices. {_STAYS}", values=tuple(TABLE_CLASS)),
    "sseSpecification": Structure(
        f"The key that encrypts it. {_STAYS}",
        {
            "enabled": Boolean("False: the pool's default key.", default=True),
            "sseType": Text("The kind of key.", values=("KMS",)),
            "kmsMasterKeyId": Text(
                "The key, as NAME, alias/NAME or the ARN of either.", KEY_CHARACTERS_MAX, 1
            ),
        },
        rules=(
            Rule("self.enabled || !has(self.sseType)", "sseType needs enabled", at=".sseType"),
            Rule(
                "has(self.sseType) || !has(self.kmsMasterKeyId)",
                "kmsMasterKeyId needs the sseType KMS",
                at=".sseType",
            ),
        ),
    ),
    "resourcePolicy": Document(
        f"The table's own policy, as YAML or as JSON text. An empty one removes it. {_STAYS}",
        RESOURCE_POLICY_CHECKS,
    ),
}


def has_no_caps(part: str) -> str:
    """Return CEL that this table or index has no on-demand caps."""
    caps = f"{part}.onDemandThroughput"
    either = f"has({caps}.maxReadRequestUnits) || has({caps}.maxWriteRequestUnits)"
    return f"!has({caps}) || !({either})"


CAPS_RULES = (
    Rule(
        f"self.billingMode == 'PAY_PER_REQUEST' || {has_no_caps('self')}",
        "only PAY_PER_REQUEST has an onDemandThroughput",
        at=".onDemandThroughput",
    ),
    Rule(
        "self.billingMode == 'PAY_PER_REQUEST' || !has(self.globalSecondaryIndexes)"
        f" || self.globalSecondaryIndexes.all(index, {has_no_caps('index')})",
        "only indexes of PAY_PER_REQUEST have an onDemandThroughput",
        at=".globalSecondaryIndexes",
    ),
)
