"""A server without Regions has no global table, and names the flag that would allow one."""

import pytest

from stator_core.errors import ValidationException
from support.one_node import Node, table_body
from support.virtual_time import run


@pytest.mark.parametrize("operation", ["StatorListConflicts", "StatorUpdateReplication"])
def test_replication_is_refused_also_for_a_table_that_exists(operation):
    async def story():
        node = Node()
        await node.create(table_body())

        with pytest.raises(ValidationException, match=r"needs Regions.*--regions.*--own-region"):
            await node.call(operation, TableName="Music")
        assert await node.call("ListGlobalTables") == {"GlobalTables": []}

    run(story())
