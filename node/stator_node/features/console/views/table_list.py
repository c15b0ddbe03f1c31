"""The list of tables, and the sample table."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import Final

from aiohttp import web

from stator_node.batch_writes import write_batch
from stator_node.features.console.client.api import Api, Problem, Refused
from stator_node.features.console.tables import samples
from stator_node.features.console.tables.parts import Part, part
from stator_node.features.console.web.visit import Routes, Visit, url

routes = Routes()

TABLES_A_PAGE: Final = 25
FIRST_SECONDS: Final = 0.2  # What is not described by then comes with the page's refresh.
REFRESH_SECONDS: Final = 6.0
SAMPLE_SECONDS: Final = 60.0


@routes.get("/")
async def home(visit: Visit) -> web.Response:
    return visit.done("/tables")


@routes.get("/tables")
async def tables(visit: Visit) -> web.Response:
    if name := visit.text("open").strip():
        return visit.done(url("tables", name))
    found = await part(_names(visit.api, visit.text("search").strip(), visit.text("after")))
    names = found.value or []
    seconds = REFRESH_SECONDS if visit.is_by_script else FIRST_SECONDS
    rows = await _described(visit.api, names[:TABLES_A_PAGE], seconds)
    is_changing = any(
        each is None or (each.value and each.value["Table"]["TableStatus"].endswith("ING"))
        for each in rows.values()
    )
    last = names[TABLES_A_PAGE - 1] if len(names) > TABLES_A_PAGE else None
    context = {"found": found, "rows": rows, "last": last, "is_changing": is_changing}
    return visit.page("table_list/list.html", 200, **context)


@routes.post("/samples")
async def add_samples(visit: Visit) -> web.Response:
    api, name = visit.api, samples.NAME
    try:
        await api("CreateTable", **samples.DEFINITION)
    except Refused as refused:
        if refused.code == "ResourceInUseException":
            raise Problem(f"There is a table {name} already. It was left as it is.") from None
        raise
    try:
        async with asyncio.timeout(SAMPLE_SECONDS):
            await _fill(api, name)
    except TimeoutError:
        raise Problem(f"{name} takes no items yet. Delete it, and try again.") from None
    notice = f"{name} has the plants of four beds. Query the bed Herbs, or the index ByFamily."
    return visit.done(url("tables", name, "items"), notice)


async def _fill(api: Api, name: str) -> None:
    describe = partial(api, "DescribeTable", TableName=name)
    while (await describe())["Table"]["TableStatus"] != "ACTIVE":  # noqa: ASYNC110  # As a waiter.
        await asyncio.sleep(0.2)
    puts = [{"PutRequest": {"Item": each}} for each in samples.items()]
    await write_batch(lambda body: api("BatchWriteItem", **body), name, puts)


async def _names(api: Api, search: str, after: str) -> list[str]:
    """Return the table names that contain `search`: more than a page if another page follows."""
    names: list[str] = []
    start: str | None = after or None
    while True:
        page = await api("ListTables", ExclusiveStartTableName=start)
        names += [each for each in page["TableNames"] if search.lower() in each.lower()]
        if len(names) > TABLES_A_PAGE or not (start := page.get("LastEvaluatedTableName")):
            return names


async def _described(api: Api, names: list[str], seconds: float) -> dict[str, Part | None]:
    """Describe the tables, with None for each that takes longer than `seconds`.

    DescribeTable waits for a table that is being created.
    """
    rows: dict[str, Part | None] = dict.fromkeys(names)

    async def describe(name: str) -> None:
        rows[name] = await part(api("DescribeTable", TableName=name))

    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await asyncio.gather(*map(describe, names))
    return rows
