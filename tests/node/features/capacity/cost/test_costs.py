"""Estimates from a real history: the time that counts, pages, prices and metrics."""

from __future__ import annotations

import asyncio

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_core.model import samples
from stator_core.model.tables.description import TableStatistics
from stator_node.cli import commands
from stator_node.cli.usage.actions import all_costs
from stator_node.cli.usage.listing import cost_listing
from stator_node.features.capacity.cost import costs
from stator_node.features.capacity.cost.costs import Costs
from stator_node.features.capacity.cost.price_file import SHIPPED
from stator_node.features.capacity.cost.watched import WatchedSeconds
from stator_node.features.monitoring.usage.history import History
from stator_node.roles.control import NoStorageNodes
from support import virtual_time
from support.one_node import CALLER, Node, table_body

WRITES = samples.of_table("ConsumedWriteCapacityUnits", "Music")
ONE_WRITE_A_SECOND = 730 * 3_600 * 0.625 / 1e6  # dollars a month


class Watched:
    """A node whose metrics are taken while `run` is awaited."""

    def __init__(self, prices=None):
        self.node = node = Node()
        node.clock.advance(-node.clock.now() % 3_600)
        self.past = History(node.store, node.clock, node.life.storage_failed)
        self.start(prices)

    def start(self, prices=None):
        node, past = self.node, self.past
        self.watched = WatchedSeconds(node.catalog, node.clock)
        self.costs = Costs(
            node.catalog,
            node.life.statistics,
            past,
            past.settle,
            node.clock,
            prices,
            NoStorageNodes(),
        )

    async def run(self, minutes, writes_a_second):
        for _ in range(minutes):
            self.node.clock.advance(59.5)
            told = [(WRITES, samples.value(60 * writes_a_second))] if writes_a_second else []
            self.past.take([*map(samples.to_json, told), *self.watched.take()])
            self.node.clock.advance(0.5)
            await self.past.settle()

    async def ask(self, **members):
        answer = self.costs.operations()["StatorEstimateCost"](members, CALLER)
        return orjson.loads(await answer)

    async def music(self, **members):
        (table,) = (await self.ask(TableName="Music", **members))["Tables"]
        return table["MeasuredSeconds"], table["DollarsPerMonth"]["OnDemand"]

    def figures(self):
        (family,) = self.costs.families()
        return {tuple(labels.values()): value for labels, value in family.samples}


def about(seconds, writes_a_second):
    return pytest.approx((seconds, writes_a_second * ONE_WRITE_A_SECOND), rel=0.002)


def test_idle_time_counts_and_time_without_a_server_or_the_table_does_not():
    async def main():
        watched = Watched()
        await watched.node.create(table_body())
        await watched.run(30, 40)
        watched.node.clock.advance(7_200)
        watched.start()
        await watched.run(90, 0)

        assert await watched.music() == about(7_200, 10)
        assert await watched.music(WindowSeconds=3_600) == about(3_600, 0)

        await watched.node.call("DeleteTable", TableName="Music")
        await watched.node.rest()
        await watched.node.create(table_body())
        await watched.run(10, 2)

        assert await watched.music() == about(600, 2)

    virtual_time.run(main())


def test_many_tables_come_in_pages_and_let_others_run_between_them():
    async def main():
        watched, turns = Watched(), []
        table = await watched.node.create(table_body())
        for number in range(costs.PAGE_TABLES):
            watched.node.catalog.tables[f"t{number:03}"] = table.changed(name=f"t{number:03}")

        async def other():
            while True:
                turns.append(await asyncio.sleep(0))

        running = asyncio.create_task(other())
        first = await watched.ask()
        running.cancel()
        last = await watched.ask(ExclusiveStartTableName=first["LastEvaluatedTableName"])

        names = [each["TableName"] for each in first["Tables"] + last["Tables"]]
        assert names == sorted(watched.node.catalog.tables)
        assert "LastEvaluatedTableName" not in last
        assert len(turns) > costs.PAGE_TABLES

    virtual_time.run(main())


def test_metrics_follow_the_price_file_and_a_bad_one_is_reported(tmp_path, caplog):
    file = tmp_path / "prices.toml"
    file.write_text(SHIPPED.read_text().replace("0.625", "1.25"))

    async def main():
        watched = Watched(file)
        await watched.node.create(table_body())
        await watched.run(10, 7)
        running = asyncio.create_task(watched.costs.run())
        await asyncio.sleep(6)

        assert watched.figures() == pytest.approx(
            {
                ("Music", "on_demand"): 14 * ONE_WRITE_A_SECOND,
                ("Music", "provisioned"): 730 * (10 * 0.00065 + 0.00013),
            },
            rel=0.002,
        )

        file.write_text("region")
        await asyncio.sleep(60)
        assert len(watched.figures()) == 2
        watched.node.clock.advance(costs.METRICS_SECONDS)
        await asyncio.sleep(6)

        assert watched.figures() == {}
        assert f"{file}, line 1: " in caplog.text
        with pytest.raises(ValidationException, match=r"prices\.toml, line 1: "):
            await watched.music()
        assert await watched.music(Prices=SHIPPED.read_text()) == about(600, 7)
        running.cancel()

    virtual_time.run(main())


def test_the_archives_requests_are_estimated_for_tables_with_recovery(tmp_path):
    async def main():
        watched = Watched(tmp_path / "prices.toml")
        (tmp_path / "prices.toml").write_text(SHIPPED.read_text().replace("= 5.0", "= 10"))
        table = await watched.node.create(table_body())
        await watched.run(10, 0.5)
        without = await watched.ask()
        await watched.node.archive_manager.set_recovery(table, 35)
        return without, await watched.ask()

    settings = commands.parse(["cost"])
    without, with_it = (
        all_costs(settings, lambda *_, it=it: it) for it in virtual_time.run(main())
    )

    assert "archive" not in cost_listing(without)
    assert "46,122 requests a day to its object store: 14.03 dollars" in cost_listing(with_it)
    of_pool = with_it | {"StorageNodes": 3, "ArchiveIntervalSeconds": 5}
    shown = cost_listing(all_costs(settings, lambda *_: of_pool))
    assert "33,162 requests a day to its object store: 7.56 dollars" in shown


def test_backups_and_what_pages_return_come_on_top(tmp_path):
    file = tmp_path / "prices.toml"
    file.write_text(SHIPPED.read_text().replace("backup_gb_month = 0.10", "backup_gb_month = 2"))
    scanned = samples.series("ReturnedItemCount", TableName="Music", Operation="Scan")

    async def main():
        watched = Watched()
        node, past = watched.node, watched.past

        def billed(since):
            assert since == node.clock.now() - 730 * 3_600
            return {"Music": {"backup": 3 * 2**30}, "Gone": {"backup": 1}}

        usage = lambda _: TableStatistics(1, 2**10), past, past.settle
        watched.costs = Costs(node.catalog, *usage, node.clock, file, NoStorageNodes(), billed)
        for name in ("Music", "Idle"):
            await node.create(table_body() | {"TableName": name})
        past.take([samples.to_json((scanned, samples.value(600 * 100)))])
        await watched.run(10, 0)
        return await watched.ask()

    *_, head, music, _, _ = cost_listing(virtual_time.run(main())).splitlines()

    assert head.split()[1::5] == ["BACKUPS", "OUT"]
    assert " ".join(music.split()) == "Music 6.00 0.00 0.00 0.00 0.00 22.58 28.58"
