"""Which tables count as scratch tables."""

import pytest

from stator_node.cli.endpoint import Refused
from stator_node.cli.smoke_test.deadline import NotYet
from stator_node.cli.smoke_test.scratch import PREFIX, is_scratch, new_name, remove_all


def test_a_name_that_only_looks_like_one_is_not_ours():
    name = new_name()

    assert is_scratch(name)
    assert not any(map(is_scratch, [PREFIX, f"{name}-copy", f"a{name}", name[:-12] + "0" * 12]))


def test_a_server_is_searched_to_its_last_page_and_a_refusal_is_reported():
    name = new_name()

    def call(operation, members):
        match operation, members:
            case "ListTables", {"ExclusiveStartTableName": "Music"}:
                return {"TableNames": [name]}
            case "ListTables", _:
                return {"TableNames": ["Music"], "LastEvaluatedTableName": "Music"}
            case "StatorDescribeArchive", _:
                return {"Configured": False}
            case "StatorListDeletedTables", _:
                return {"DeletedTables": []}
            case "DeleteTable", _:
                raise Refused("it is protected", "ValidationException")
        raise Refused("unknown", "UnknownOperationException")

    with pytest.raises(NotYet, match=rf"^still there: table {name} \(it is protected\)$"):
        remove_all(call)
