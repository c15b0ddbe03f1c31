"""`stator hot` and `stator cost`: Stator's own operations on usage, for people. Ask a gateway."""

from __future__ import annotations

import json
import os
import sys

from stator_core.features.backups.archive import schedule
from stator_core.features.capacity.cost.estimate import MONTH_HOURS
from stator_core.json_types import Json
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused
from stator_node.cli.usage.arguments import CostSettings, HotSettings
from stator_node.cli.usage.listing import cost_listing, hot_listing
from stator_node.features.capacity.cost import price_file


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
    return answer | _archive_cost(answer)


def _archive_cost(answer: Json) -> Json:
    """Tables share their requests, so no page could tell it. A release's server names no nodes."""
    if "StorageNodes" not in answer:
        return {}
    loads = [
        schedule.ArchivedLoad(
            table["ArchivedPartitions"],
            table["UnitsPerSecond"][0]["Write"]["Mean"],
            table_bytes=table["BilledBytes"],
            days=table.get("RecoveryPeriodInDays", RECOVERY_DAYS_MAX),
        )
        for table in answer["Tables"]
        if "ArchivedPartitions" in table
    ]
    interval = answer.get("ArchiveIntervalSeconds", schedule.INTERVAL_SECONDS)
    requests = schedule.requests_per_day(loads, answer["StorageNodes"], interval)
    probes = schedule.probes_per_day(answer["StorageNodes"])
    daily = requests * answer["DollarsPerMillionArchiveRequests"] / 1e6
    daily += probes * answer.get("DollarsPerMillionArchiveReads", 0) / 1e6
    dollars = round(daily * MONTH_HOURS / 24, 6)
    cost = {"RequestsPerDay": requests + probes, "DollarsPerMonth": dollars}
    return {"Archive": cost} if loads else {}
