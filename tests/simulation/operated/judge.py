"""Compares objects and pools with what people have asked for, through the public APIs only.

What can never be made good raises PromiseBroken at once. Anything else is a flaw, which must end.

- No table, index, item or backup goes unless somebody asked for that. A kept table counts as gone.
- A volume goes only when its partitions have three other copies. A node is given up only while they
  have two.
- No backup, restore, export or scheduled run is repeated, and no Trigger skips an item.
- No team gets another's table, or its stream after its deletion.
- Every object comes to say that it is done, and that is true. Where a condition offers an
  annotation, the person sets it, but never to start a wanted table empty.
- In the end the operator writes nothing to Kubernetes for longer than a resync.
"""

import asyncio
import base64
import contextlib
from collections import Counter

from simulation.operated.manifests import HOME, TEAMS
from simulation.product.client import Failed, Refused
from simulation.promise import PromiseBroken
from stator_node.api.access_key_forms import AccessKey
from stator_operator.kubernetes.conditions import condition_of, conditions_of, is_true
from stator_operator.kubernetes.kinds import is_ending
from stator_operator.resources.custom_resource import API_VERSION

LOOK_SECONDS = 0.5
SETTLE_SECONDS = 50
STALE_SECONDS = 15  # for which all statuses may say that all is well while it is not
QUIET_SECONDS = 11  # longer than a resync
UNTRUE = "Ready is not true"
# The member of a status that would change if the object's work were done again.
RESULTS = {
    "StoragePool": "clusterId",
    "Backup": "backupArn",
    "Restore": "time",
    "Trigger": "uuid",
    "ScheduledBackup": "lastScheduleTime",
    "ScheduledExport": "lastExportArn",
    "Rehearsal": "lastScheduleTime",
}
STARTS_AFRESH = ("Backup", "Trigger", "ScheduledExport")


def require(is_so, promise, details):
    if not is_so:
        raise PromiseBroken(f"{promise}: {details}")


def is_done(body):
    """Whether its status says that all is as its spec wants it."""
    if body["apiVersion"] != API_VERSION:
        return True
    return (
        body["status"].get("observedGeneration") == body["metadata"]["generation"]
        and is_true(body, "Succeeded" if condition_of(body, "Succeeded") else "Ready")
        and not (is_ending(body) or is_true(body, "Reconciling") or is_true(body, "Stalled"))
    )


def key_in(secret):
    entries = (secret["data"][it] for it in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
    return AccessKey(*(base64.b64decode(each).decode() for each in entries))


def _is_telling(condition):
    return condition["status"] != "True" or condition["type"] in ("Reconciling", "Stalled")


def summary_of(body):
    conditions = [each for each in conditions_of(body or {}) if _is_telling(each)]
    return [f"{it['type']}={it['status']} {it['reason']} {it.get('message')}" for it in conditions]


class Judge:
    def __init__(self, run):
        self._run, self._people, self._ask = run, run.people, run.ask

    async def settle(self):
        """Wait until every object says that it is done, and that is true."""
        began = doubted = self._run.now
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            self._people.follow_conditions()
            try:
                if flaws := list(self._unfinished()):
                    doubted = self._run.now
                    await self.check_tables_exist()
                elif not (flaws := [each async for each in self._untruths()]):
                    return
            except Failed as error:
                flaws = [*flaws, str(error)]
            require(self._run.now < doubted + STALE_SECONDS, UNTRUE, flaws)
            require(self._run.now < began + SETTLE_SECONDS, "it does not converge", flaws)

    async def await_rest(self):
        operator, began = self._run.operator, self._run.now
        while (left := operator.last_write[0] + QUIET_SECONDS - self._run.now) > 0:
            is_in_time = self._run.now < began + SETTLE_SECONDS
            require(is_in_time, "the operator never stops writing", operator.last_write)
            await asyncio.sleep(left + LOOK_SECONDS)

    def check_holders(self):
        for wish in filter(self._people.is_intruder, self._people.of("Table")):
            require(
                not is_true(self._people.found(wish) or {}, "Ready"), "a table changes hands", wish
            )

    async def check_tables_exist(self):
        for name, data in self._people.tables.items():
            if data.table_id:
                shown = await self.describe(name, data.pool) or {}
                is_there = shown.get("TableId") == data.table_id
                require(is_there, "a table is gone that nobody asked to delete", name)
                is_there = "GlobalSecondaryIndexes" in shown or not data.has_index
                require(is_there, "an index is gone that nobody asked to delete", name)

    async def describe(self, name, pool="default"):
        try:
            return (await self._ask("DescribeTable", pool, TableName=name))["Table"]
        except Refused as error:
            if "ResourceNotFound" not in str(error):
                raise
            return None

    def _unfinished(self):
        people = self._people
        for wish in people.wishes.values():
            found = people.found(wish)
            if (
                found
                and is_done(found)
                and found.get("status", {}).get("uuid") in wish.former_uuids
            ):
                yield f"{wish} has not gone on to its new table"
            elif found and is_done(found):
                self._check_result(wish, found)
            elif not people.is_intruder(wish):
                yield f"{wish} says {summary_of(found)}"
        for wish in people.past:
            if wish.key not in people.wishes and (found := people.found(wish)):
                yield f"the deleted {wish} stays, and says {summary_of(found)}"

    def _check_result(self, wish, found):
        if wish.kind not in RESULTS:
            return
        result = found["status"].get(RESULTS[wish.kind])
        is_old = wish.kind in STARTS_AFRESH and result in wish.earlier
        require(not is_old, "an object that was created again does not start afresh", wish)
        wish.result = wish.result or result
        details = f"{wish} had {wish.result}, and has {result}"
        require(result == wish.result, "finished work is repeated", details)
        if wish.kind == "Backup":
            self._people.backups.add(result)

    async def _untruths(self):
        await self.check_tables_exist()
        for clause in (self._tables, self._specs, self._keys, self._deliveries):
            async for flaw in clause():
                yield flaw
        await self._check_archive()

    async def _tables(self):
        for name, data in self._people.tables.items():
            items = ids_of(await self._ask("Scan", data.pool, TableName=name, ConsistentRead=True))
            require(data.items <= items, "items are gone", f"{name} lacks {data.items - items}")
            require(items <= data.sent, "a table has wrong items", f"{name}: {items - data.sent}")
            if not data.table_id:
                shown = await self.describe(name, data.pool)
                data.table_id, data.stream_arn = shown["TableId"], shown.get("LatestStreamArn", "")
        for name in sorted(self._people.deleted_tables):
            if await self.describe(name):
                yield f"the deleted table {name} exists"

    async def _specs(self):
        for wish in self._people.of("Table"):
            if self._people.is_intruder(wish):
                continue
            shown = await self.describe(wish.table_name, self._people.tables[wish.table_name].pool)
            has = (
                shown.get("DeletionProtectionEnabled", False),
                shown.get("OnDemandThroughput", {}).get("MaxReadRequestUnits", -1),
                "GlobalSecondaryIndexes" in shown,
                shown["TableId"],
            )
            wanted = (
                wish.is_protected,
                wish.spec.get("onDemandThroughput", {}).get("maxReadRequestUnits", -1),
                "globalSecondaryIndexes" in wish.spec,
                self._people.found(wish)["status"].get("tableId"),
            )
            if has != wanted:
                yield f"{wish} wants {wanted}, but its table has {has}"

    async def _keys(self):
        joined = {each.namespace for each in self._people.of("Table")}
        secrets = {each: f"default.{HOME}" for each in TEAMS if each in joined}
        secrets |= {
            each.namespace: each.spec["secretName"] for each in self._people.of("AccessKey")
        }
        for namespace, secret in secrets.items():
            if not (found := self._run.server.objects.get(("secrets", namespace, secret))):
                yield f"{namespace} has no Secret {secret}"
                continue
            key = key_in(found)
            for name, data in self._people.tables.items():
                may_read = namespace in (HOME, data.namespace)
                try:
                    await self._ask("Scan", key=key, TableName=name, Limit=1)
                except Refused as error:
                    if may_read and data.pool == "default":
                        yield f"the key of {namespace} cannot read {name}: {error}"
                else:
                    require(may_read, "a table changes hands", f"{namespace} reads {name}")
            await self._check_deleted_streams(namespace, key)

    async def _check_deleted_streams(self, namespace, key):
        for data in self._people.given_up:
            if data.stream_arn and namespace not in (HOME, data.namespace):
                with contextlib.suppress(Refused):
                    await self._ask("DescribeStream", key=key, StreamArn=data.stream_arn)
                    raise PromiseBroken(f"a stream changes hands: {namespace} reads {data}")

    async def _deliveries(self):
        for wish in self._people.of("Trigger"):
            uuids = *wish.former_uuids, wish.result
            records = [each for uuid in uuids for each in self._run.outside.records[uuid]]
            if lost := wish.items - {each["dynamodb"]["Keys"]["id"]["S"] for each in records}:
                yield f"{wish} has lost its position, and skipped {sorted(lost)}"
        for wish in self._people.of("GlobalTable"):
            there = await self._run.client.call(self._run.abroad, "Scan", TableName=wish.table_name)
            if lost := self._people.tables[wish.table_name].items - ids_of(there):
                yield f"{wish} has not replicated {sorted(lost)}"

    async def _check_archive(self):
        people = self._people
        backups = (await self._ask("ListBackups", BackupType="USER"))["BackupSummaries"]
        lost = people.backups - {each["BackupArn"] for each in backups}
        require(not lost, "a backup is gone that nobody asked to delete", lost)
        made = Counter(each["BackupName"].partition("-")[0] for each in backups)
        made["export"] = len((await self._ask("ListExports"))["ExportSummaries"])
        every = *people.wishes.values(), *people.past
        asked = Counter("export" if it.kind == "ScheduledExport" else it.name for it in every)
        require(made <= asked, "finished work is repeated", made - asked)


def ids_of(page):
    return {each["id"]["S"] for each in page["Items"]}
