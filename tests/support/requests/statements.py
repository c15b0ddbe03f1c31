"""PartiQL without a server: what a statement becomes on `Music` (key `pk`) and `Indexed`."""

from __future__ import annotations

import pytest

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.requests.partiql import single
from stator_core.requests.partiql.plans import Plans
from support.requests.transaction_bodies import item
from support.table_bodies import active, create_body, index, ranged_body

_SEVERAL = index("several", "a", "b")
_SEVERAL["KeySchema"][1]["KeyType"] = "HASH"
_LEAN = index("lean", "b") | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
_TYPES = {"pk": "S", "sk": "N", "a": "S", "b": "S"}
_INDEXED = ranged_body(TableName="Indexed", GlobalSecondaryIndexes=[_SEVERAL, _LEAN]) | {
    "AttributeDefinitions": [{"AttributeName": n, "AttributeType": t} for n, t in _TYPES.items()]
}
TABLES = {"Music": active(create_body()), "Indexed": active(_INDEXED)}


def serving(name):
    if name not in TABLES:
        raise ResourceNotFoundException("Requested resource not found")
    return TABLES[name]


def asked(text, *parameters, **members):
    """A statement as all three operations take it. A parameter may be a plain string or number."""
    if parameters:
        members["Parameters"] = [item(value=each)["value"] for each in parameters]
    return {"Statement": text, **members}


def request(text, *parameters, plans=None, **members):
    """The operation and the body of the statement's first request."""
    return single.first_step(asked(text, *parameters, **members), plans or Plans(serving))[:2]


def refusal(text, *parameters, **members):
    with pytest.raises(ValidationException) as raised:
        request(text, *parameters, **members)
    return raised.value.message
