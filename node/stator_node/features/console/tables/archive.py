"""Lists backups and exports, the newest first, a page at a time."""

from __future__ import annotations

import asyncio
from typing import Final

from stator_node.features.console.client.protocols import Json
from stator_node.features.console.tables.parts import part
from stator_node.features.console.web.visit import Visit

BACKUPS_A_PAGE: Final = 25
EXPORTS_A_PAGE: Final = 10


async def backups(visit: Visit, table: str | None) -> Json:
    """The API has the oldest first, so all are read. `older` is the next page's `skip`."""
    marks = "LastEvaluatedBackupArn", "ExclusiveStartBackupArn"
    pages = visit.api.pages("ListBackups", *marks, TableName=table, BackupType="ALL")
    found = [each async for page in pages for each in page["BackupSummaries"]][::-1]
    end = (visit.integer("skip", "The number of newer backups") or 0) + BACKUPS_A_PAGE
    return {"shown": found[end - BACKUPS_A_PAGE : end], "older": end if len(found) > end else None}


async def exports(visit: Visit, table_arn: str | None) -> Json:
    """One that may not be described has its summary. `older` is the next page's `exports`."""
    api, token = visit.api, visit.text("exports") or None
    page = await api("ListExports", TableArn=table_arn, MaxResults=EXPORTS_A_PAGE, NextToken=token)
    summaries = page.get("ExportSummaries", [])
    asking = (part(api("DescribeExport", ExportArn=each["ExportArn"])) for each in summaries)
    shown = [
        told.value["ExportDescription"] if told.value else summary
        for summary, told in zip(summaries, await asyncio.gather(*asking), strict=True)
    ]
    return {"shown": shown, "older": page.get("NextToken")}
