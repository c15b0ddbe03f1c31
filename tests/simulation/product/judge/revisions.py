"""The clauses that a table's description only goes forward. They are checked as things happen."""

import contextlib
import traceback
from math import inf

import pytest

from simulation.product.judge.rewound import may_be_forgotten
from simulation.product.ledger import Period
from simulation.promise import PromiseBroken
from stator_node.engine.tables.catalog import Catalog


class ShownStatuses:
    """No client is told that a table is CREATING after any was told that it is past that.

    The record of ACTIVE is lost like any other that a quorum recovery's plan gives up.
    """

    def __init__(self):
        self._created_by = {}  # by Region and TableId: when an answer has first shown it

    def saw(self, region, table, asked_at, answered_at):
        key, status = (region, table["TableId"]), table["TableStatus"]
        if status in ("ACTIVE", "UPDATING"):
            self._created_by.setdefault(key, answered_at)
        elif status == "CREATING" and (since := self._created_by.get(key, inf)) < asked_at:
            if not may_be_forgotten(region, Period(since, since)):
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
