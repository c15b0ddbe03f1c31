"""The permissions that requests about the table Music require, as texts to compare."""

from copy import deepcopy
from typing import Any

from stator_core.features.access.authorization.required import TableLookup
from support.access.readers import READERS
from support.table_bodies import ACCOUNT, REGION, active, index, ranged_body

TABLE = active(
    ranged_body(
        LocalSecondaryIndexes=[index("near", "pk", "a")], GlobalSecondaryIndexes=[index("far", "b")]
    )
)
GROUND = TableLookup({"Music": TABLE}.get, lambda: ["Music"], ACCOUNT, "elsewhere", REGION)
P, Q, TEN = {"S": "p"}, {"S": "q"}, {"N": "1.0E1"}
KEY = {"pk": P, "sk": Q}
ON = {"TableName": "Music"}
AT = {**ON, "Key": KEY}
ALL, SOME = "ALL_ATTRIBUTES", "SPECIFIC_ATTRIBUTES"


def keys_of(operation: str, body: dict[str, Any]) -> list[dict[str, str]]:
    return [
        {
            name.partition(":")[2]: value if isinstance(value, str) else " ".join(sorted(value))
            for name, value in need.keys.items()
        }
        | {"action": need.action[9:], "path": need.resource.removeprefix(TABLE.arn)}
        for need in READERS[operation](deepcopy(body), GROUND)
    ]


def lookup_of(*tables, region=REGION, **members):
    known = {each.name: each for each in tables}
    return TableLookup(known.get, known.keys, ACCOUNT, region, REGION, **members)


def required(operation, body, lookup=None):
    """Each as `ACTION RESOURCE`, in brackets if only a Deny counts. Tables' ARNs are cut short."""
    texts = []
    for need in READERS[operation](deepcopy(body), lookup or lookup_of(TABLE)):
        resource = need.resource.removeprefix("arn:aws:dynamodb:").replace(f"{ACCOUNT}:table/", "")
        text = f"{need.action.removeprefix('dynamodb:')} {resource.removeprefix(f'{REGION}:')}"
        texts.append(f"[{text}]" if need.is_implied else text)
    return texts
