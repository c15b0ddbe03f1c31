"""The clauses that a table's description only goes forward. They are checked as things happen."""

import contextlib
import traceback
from math import inf

import orjson
import pytest

from simulation.promise import PromiseBroken
from stator_core.engine.system_partition import records
from stator_core.model.formats.item_format import payload_of
from stator_core.model.tables.table import from_json
from stator_node.engine.storage_node.requests import range_requests
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.tables.catalog import DELETED_PREFIX, TABLE_PREFIX, Catalog, descriptor_in


class ShownStatuses:
    """No client is told that a table is CREATING after any was told that it is past that.

    An empty table that joins a global one is CREATING once more, as a replica.
    """

    def __init__(self):
        self._created_by = {}  # by Region and TableId: when an answer has first shown it

    def saw(self, region, table, asked_at, answered_at):
        key, status = (region, table["TableId"], "Replicas" in table), table["TableStatus"]
        if status in ("ACTIVE", "UPDATING"):
            self._created_by.setdefault(key, answered_at)
        elif status == "CREATING" and (since := self._created_by.get(key, inf)) < asked_at:
            raise PromiseBroken(
                f"a table is ACTIVE and then CREATING: {table['TableName']} in {region}, "
                f"at {since:.3f} and {asked_at:.3f}"
            )


@contextlib.contextmanager
def saves_are_current(fail):
    """A save that starts from an outdated record would undo what came between, such as a Deny."""
    save = Catalog.save

    def checked(catalog, table):
        present = catalog.tables.get(table.name, table)
        if present.identifier == table.identifier and present.revision > table.revision:
            callers = [each.name for each in traceback.extract_stack(limit=5)]
            fail(f"a save starts from an outdated record: {table.name}, in {callers}")
        return save(catalog, table)

    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(Catalog, "save", checked)
        yield


@contextlib.contextmanager
def catalog_commits_first(fail):
    """A successor would give the revision of an uncommitted record to another description."""
    committed = set()  # TableIds with revisions
    load, write, describe = Catalog.__init__, SystemClient.write, range_requests._describe

    def loaded(catalog, store):
        load(catalog, store)
        tables = *catalog.tables.values(), *catalog.deleted.values()
        committed.update((each.table_id, each.revision) for each in tables)

    async def written(client, epoch, revision, writes):
        head = await write(client, epoch, revision, writes)
        for _, key, value in writes if head.epoch == epoch else ():
            if value and (name := records.name_of(key)).startswith((TABLE_PREFIX, DELETED_PREFIX)):
                table = descriptor_in(name, payload_of(key, value))
                committed.add((table.table_id, table.revision))
        return head

    def checked(host, transactions, request):
        table = from_json(orjson.loads(request.body)["table"])
        if (table.table_id, table.revision) not in committed:
            fail(f"a partition is sent an uncommitted record: {table.name}, {table.revision}")
        describe(host, transactions, request)

    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(Catalog, "__init__", loaded)
        patches.setattr(SystemClient, "write", written)
        patches.setattr(range_requests, "_describe", checked)
        yield
