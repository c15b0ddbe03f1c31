"""A fake API, an operator's AccountSync and a supervisor's account store, in virtual time."""

from __future__ import annotations

import asyncio
import base64
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
import yaml

from fake_api import FakeApi
from fake_cluster import pool_body
from model.routes import answer, record_handlers
from shared_pool import SHARED, team
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.operator_api.access import get_access, put_access
from stator_node.features.operator_api.http_messages import Refused
from stator_node.memory import ManualClock, MemoryItemStore
from stator_operator import naming
from stator_operator.access.account_sync import ACCESS_KINDS, AccountSync
from stator_operator.access.status import ACCOUNT
from stator_operator.each_pool import EachPool
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.events import EventPoster
from stator_operator.kubernetes.kinds import KINDS
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.metrics import Metrics
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import SupervisorRefused
from support import virtual_time
from support.blackbox import ROOT

EXAMPLE = list(yaml.safe_load_all((ROOT / "examples" / "access" / "objects.yaml").read_text()))
NOON = datetime(2026, 11, 20, 12, tzinfo=UTC)
KEY = ("AccessKey", "report")


class Scene:
    """`trouble`: what the supervisor raises."""

    def __init__(self):
        self.server, self.trouble = FakeApi(), None
        self.records = record_handlers(MemoryItemStore())
        self.lose_store()
        self.put("StoragePool", "default", spec=pool_body()["spec"])
        labels = naming.labels("default", naming.SUPERVISOR)
        running = {"spec": {}, "status": {"podIP": "10.0.0.1"}}
        self.put("Pod", "default-supervisor-0", {"labels": labels}, **running)
        for each in EXAMPLE:
            self.put(each["kind"], each["metadata"]["name"], spec=each["spec"])

    def lose_store(self):
        self.book = AccountStore(MemoryItemStore(), print, ManualClock(), ACCOUNT)

    def begin(self):
        """A new operator. Its watches are a look at the server's log."""
        api, loop = self.server.client(), asyncio.get_running_loop()
        api.issuer = lambda: asyncio.sleep(0, ({"issuer": "https://k8s.example"}, {"keys": []}))
        wall = lambda begun=loop.time(): NOON + timedelta(seconds=loop.time() - begun)  # noqa: B008
        writer = StatusWriter(api, EventPoster(api, "operator", wall), Metrics())
        archive_manager = AccountSync(Observer(api, Leaders(self)), writer, wall)

        async def watch():
            told = 0
            while True:
                news, told = self.server.log[told:], len(self.server.log)
                for _, body in news:
                    if body["kind"] == "StoragePool":
                        archive_manager.note_pool(body)
                    elif body["kind"] == "Table":
                        archive_manager.note_table(body)
                    for key in (
                        archive_manager.concerned(body) if body["kind"] in ACCESS_KINDS else ()
                    ):
                        await archive_manager.reconcile(key)
                await asyncio.sleep(0.1)

        self.operator = asyncio.gather(watch(), EachPool(api, None, (archive_manager.once,)).run())

    async def end(self):
        self.operator.cancel()
        with pytest.raises(asyncio.CancelledError):
            await self.operator

    async def ask(self, address, method, path, members, *, seconds):
        if self.trouble:
            raise self.trouble
        handler = put_access if method == "PUT" else partial(get_access, has_tls=True)
        access = partial(handler, self.book)
        handlers = self.records | {(method, "access", 1): access}
        try:
            return await answer(handlers, method, path, members)
        except Refused as refused:
            raise SupervisorRefused(refused.status, refused.reason, str(refused)) from None

    def put(self, kind, name, metadata=(), **members):
        own = {"name": name, "namespace": "shop", **dict(metadata)}
        head = {"apiVersion": KINDS[kind].api_version, "kind": kind, "metadata": own}
        self.server.put(head | members)

    def put_secret(self, name, **entries):
        data = {each: base64.b64encode(text.encode()).decode() for each, text in entries.items()}
        self.put("Secret", name, data=data)

    def get(self, kind, name):
        return self.server.objects[KINDS[kind].plural, "shop", name]

    def change(self, kind, name, **spec):
        found = self.get(kind, name)
        self.server.put(found | {"spec": found["spec"] | spec})

    def ready(self, kind, name):
        return condition_of(self.get(kind, name), "Ready")["reason"]

    def signers(self):
        return [name for name in self.book.account.keys if self.book.directory.find(name, "")]


def played(test):
    """With the example applied and taken up."""

    def run(caplog):
        async def main():
            scene = Scene()
            scene.begin()
            await asyncio.sleep(1)
            await test(scene)
            await scene.end()

        virtual_time.run(main())
        assert [each for each in caplog.records if each.exc_info] == []

    return run


TEAM_SECRET = "default.shop"


async def join(scene, *namespaces):
    scene.change("StoragePool", "default", teams=[team("red"), team("blue")])
    await asyncio.sleep(1)
    for each in namespaces:
        scene.put(
            "Table", "a", {"namespace": each}, spec={"pool": SHARED, "tableName": f"{each}.a"}
        )
    await asyncio.sleep(1)


def team_secret(scene, namespace):
    data = scene.server.objects["secrets", namespace, TEAM_SECRET]["data"]
    return {name: base64.b64decode(each).decode() for name, each in data.items()}


def team_users(scene):
    keys = scene.book.account.keys
    return sorted(keys[each].user for each in scene.signers() if "@" in keys[each].user)
