"""Runs `stator callers`, `stator hot` and `stator cost`: asks a gateway, and prints its answer."""

from __future__ import annotations

import json
import os
import sys

from stator_core.features.backups.archive import schedule
from stator_core.features.capacity.cost.estimate import MONTH_HOURS
from stator_core.json_types import Json
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused
from stator_node.cli.usage.arguments import CallersSettings, CostSettings, RankingSettings
from stator_node.cli.usage.listing import callers_listing, cost_listing, hot_listing
from stator_node.features.capacity.cost import price_file


def run(settings: RankingSettings | CostSettings) -> int:
    """Return the exit code, which is 1 if the server or the price file is at fault."""
    call = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ}).call
    try:
        if isinstance(settings, CallersSettings):
            answer, listing = call("StatorListCallers", _ranking(settings)), callers_listing
        elif isinstance(settings, RankingSettings):
            answer, listing = call("StatorListHotKeys", _ranking(settings)), hot_listing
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


def _ranking(settings: RankingSettings) -> Json:
    return {"TableName": settings.subject, "Minutes": settings.minutes, "Limit": settings.top}


def all_costs(settings: CostSettings, call: Call) -> Json:
    """Return all pages of StatorEstimateCost as one answer, with the cost of the archive."""
    asked: Json = {"TableName": settings.table, "WindowSeconds": settings.window}
    if settings.prices is not None:
        asked["Prices"] = price_file.read(settings.prices)[0]
    answer = call("StatorEstimateCost", asked)
    while last := answer.pop("LastEvaluatedTableName", None):
        page = call("StatorEstimateCost", asked | {"ExclusiveStartTableName": last})
        answer = page | {"Tables": answer["Tables"] + page["Tables"]}
    return answer | _archive_cost(answer)


def _archive_cost(answer: Json) -> Json:
    """Estimate the archive's requests. Tables share them, so no single page can state them."""
    loads = [
        schedule.ArchivedLoad(
            table["ArchivedPartitions"],
            table["UnitsPerSecond"][0]["Write"]["Mean"],
            table_bytes=table["BilledBytes"],
            days=table["RecoveryPeriodInDays"],
        )
        for table in answer["Tables"]
        if "ArchivedPartitions" in table
    ]
    if not loads:
        return {}
    interval = answer["ArchiveIntervalSeconds"]
    requests = schedule.requests_per_day(loads, answer["StorageNodes"], interval)
    probes = schedule.probes_per_day(answer["StorageNodes"])
    daily = requests * answer["DollarsPerMillionArchiveRequests"] / 1e6
    daily += probes * answer["DollarsPerMillionArchiveReads"] / 1e6
    dollars = round(daily * MONTH_HOURS / 24, 6)
    cost = {"RequestsPerDay": requests + probes, "DollarsPerMonth": dollars}
    return {"Archive": cost}
