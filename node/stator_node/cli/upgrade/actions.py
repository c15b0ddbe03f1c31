"""`stator upgrade status|finalize`: one request to a gateway, and its answer in words."""

from __future__ import annotations

import json
import os
import sys

from stator_core.format_level import summary
from stator_core.json_types import Json
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused
from stator_node.cli.upgrade.arguments import UpgradeSettings

OPERATIONS = {"status": "StatorDescribeUpgrade", "finalize": "StatorFinalizeUpgrade"}


def run(settings: UpgradeSettings) -> int:
    """Returns the exit code."""
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    try:
        answer = endpoint.call(OPERATIONS[settings.action], {})
    except Refused as error:
        print(error, file=sys.stderr)
        return 1
    listing = finalized if settings.action == "finalize" else _status
    print(json.dumps(answer) if settings.output == "json" else listing(answer).rstrip())
    return 0


def finalized(answer: Json) -> str:
    return f"The upgrade is finalized: the format level is {answer['FormatLevel']}.\n"


def _status(answer: Json) -> str:
    obstacles = "".join(f"\n  {each}" for each in answer["Obstacles"])
    level = summary(answer["FormatLevel"], answer["NewestFormatLevel"])
    return level + (obstacles and f"\nIt cannot be finalized yet:{obstacles}")
