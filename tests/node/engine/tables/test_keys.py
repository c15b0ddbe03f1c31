"""Without encryption no key is missing, and no table can ask for one."""

import pytest

from stator_core.errors import ValidationException
from stator_node.engine.tables.keys import Keys, MissingKeys
from support.table_bodies import active, create_body


def test_a_plain_table_needs_no_key():
    table = active(create_body())

    assert Keys().selected(table) is table
    assert not MissingKeys().is_keyless(table) and not MissingKeys().is_locked(table)


def test_a_table_that_asks_for_a_key_is_refused():
    with pytest.raises(ValidationException, match="this pool"):
        Keys().selected(active(create_body(SSESpecification={"Enabled": True})))
