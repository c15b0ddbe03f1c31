"""Tables as the API speaks of them: the input of `create-table`, the output of `describe-table`."""

from __future__ import annotations

from typing import Final

from stator_core.features.migration import definition
from stator_core.features.operator_api.specs.desired_table import TIME_TO_LIVE
from stator_core.features.templates.template import PROTECTION, WantedTable
from stator_core.features.templates.values import Value
from stator_core.json_types import Json
from stator_core.requests.tables import create_table

_SETTINGS: Final = ("StreamSpecification", PROTECTION)


def of_request(request: Value) -> WantedTable:
    """Read a table from the input of `create-table`. Raises FileRefused."""
    body = request.structure(create_table.SHAPE.members)
    return WantedTable(request.place, body, (TIME_TO_LIVE, "Tags", PROTECTION))


def of_description(described: Value) -> WantedTable:
    """Read a table from the output of `describe-table`. Raises FileRefused.

    Its KMS key is left out, because that belongs to another account.
    """
    table = described.json()
    try:
        body = body_of({**table, "TableName": described["TableName"].text()})
        regions = definition.other_regions(table)
    except KeyError as error:
        raise described.refused(f"the description lacks {error.args[0]}") from None
    except TypeError, AttributeError:
        raise described.refused("this is not what describe-table prints") from None
    own = described["TableArn"].otherwise("").text().split(":")[3:4]
    witnesses = [each["RegionName"].text() for each in described["GlobalTableWitnesses"].items()]
    return WantedTable(
        described.place,
        body,
        (TIME_TO_LIVE, "Tags"),
        (*own, *regions) if regions else (),
        described["MultiRegionConsistency"].data == "STRONG",
        next(iter(witnesses), None),
    )


def body_of(description: Json) -> Json:
    """Return the CreateTable request for a table like the described one."""
    body = definition.creation(description, description["TableName"], [])
    body |= {name: description[name] for name in _SETTINGS if description.get(name)}
    if not body.get("StreamSpecification", {}).get("StreamEnabled"):
        body.pop("StreamSpecification", None)
    return body
