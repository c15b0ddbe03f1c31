"""StatorDescribeOwners. `tests/cluster/features/test_console_tables.py` asks it of a supervisor."""

import json

import pytest

from stator_core.errors import ValidationException
from stator_core.features.operator_api.specs import desired_table
from stator_node.features.operator_api.owners import Owners
from support.one_node import CALLER
from support.table_bodies import create_body


def test_a_table_has_the_objects_that_speak_of_it():
    owners = Owners()
    owners.desired = {"Music": desired_table.parse(create_body())}.get
    owners.has_global_table = {"Music"}.__contains__

    def of(name):
        return json.loads(owners.describe({"TableName": name}, CALLER))

    assert of("Music") == {"GlobalTable": True, "Table": {"SetsRecovery": False, "AutoScaling": []}}
    assert of("Films") == {"GlobalTable": False}
    with pytest.raises(ValidationException):
        owners.describe({}, CALLER)
