"""`stator hot` and `stator cost`: Stator's own operations on usage, for people. Ask a gateway."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable

from stator_node.cli.backups.endpoint import Endpoint, Refused
from stator_node.cli.backups.listing import Json
from stator_node.cli.global_tables.actions import OWN_REGION
from stator_node.cli.settings import CostSettings, HotSettings
from stator_node.cli.usage.listing import cost_listing, hot_listing
from stator_node.features.capacity.cost import price_file

Call = Callable[[str, Json], Json]


def run(settings: HotSettings | CostSettings) -> int:
    """Returns the exit code."""
    call = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ}).call
    try:
        if isinstance(settings, HotSettings):
            answer, listing = _hot(settings, call), hot_listing
        elif settings.print_prices:
            print(price_file.read(None)[0], end="")
            return 0
        else:
            answer, listing = all_costs(settings, call), cost_listing
    except (Refused, price_file.PricesRefused) as error:
        print(error, file=sys.stderr)
        return 1
    print(json.dumps(answer) if settings.output == "json" else listing(answer).rstrip())
    return 0


def _hot(settings: HotSettings, call: Call) -> Json:
    asked = {"TableName": settings.subject, "Minutes": settings.minutes, "Limit": settings.top}
    return call("StatorListHotKeys", asked)


def all_costs(settings: CostSettings, call: Call) -> Json:
    """All pages as one."""
    asked: Json = {"TableName": settings.table, "WindowSeconds": settings.window}
    if settings.prices is not None:
        asked["Prices"] = price_file.read(settings.prices)[0]
    answer = call("StatorEstimateCost", asked)
    while last := answer.pop("LastEvaluatedTableName", None):
        page = call("StatorEstimateCost", asked | {"ExclusiveStartTableName": last})
        answer = page | {"Tables": answer["Tables"] + page["Tables"]}
    return answer
