"""`stator local --template`, with real processes."""

from __future__ import annotations

import shutil
import time

import pytest

from support import blackbox
from support.templates import EVERY_KIND, EXAMPLES


def wait_for(server, text):
    deadline = time.monotonic() + 30
    while text not in server.written:
        assert time.monotonic() < deadline, server.written
        time.sleep(0.02)


def ask(server, operation, **members):
    connection = blackbox.Connection(server.url)
    try:
        answer = connection.call(operation, members)
    finally:
        connection.close()
    assert answer.error is None, answer.text
    return answer.body


@pytest.mark.parametrize("zones", [1, pytest.param(3, marks=pytest.mark.long)])
def test_every_example_is_there_at_the_ready_line_and_its_functions_are_called(start_stator, zones):
    flags = [f"--template={EXAMPLES / each}" for each in EVERY_KIND]
    server = start_stator(*flags, "--run-functions", f"--zones={zones}")
    (baskets,) = EVERY_KIND["cdk/cdk.out"]

    assert set(ask(server, "ListTables")["TableNames"]) == set().union(*EVERY_KIND.values())
    assert ask(server, "Scan", TableName="Library", ConsistentRead=True)["Count"] == 2
    for order in ("A1", "A1", "A2"):
        item = {"id": {"S": order}, "at": {"N": str(time.monotonic_ns())}}
        ask(server, "PutItem", TableName="Orders", Item=item)
    ask(server, "PutItem", TableName=baskets, Item={"customer": {"S": "c"}, "added": {"N": "1"}})
    wait_for(server, "Ship: order A2 goes to Shipments")
    wait_for(server, f"1 new in {baskets}")
    assert server.written.count("order A1") == 1  # The filter lets no change through.
    assert "--function notes-dev-index=URL" in server.written


@pytest.mark.long
def test_a_second_start_keeps_items_and_mappings_and_changes_what_differs(start_stator, tmp_path):
    template = shutil.copytree(EXAMPLES / "sam", tmp_path / "sam") / "template.yaml"
    model = EXAMPLES / "workbench.json"
    flags = f"--template={template}", f"--template={model}", "--run-functions"
    first = start_stator(*flags)
    ask(
        first,
        "DeleteItem",
        TableName="Library",
        Key={"PK": {"S": "BOOK#1"}, "SK": {"S": "LOAN#Ada"}},
    )
    first.stop()
    template.write_text(template.read_text().replace("            BatchSize: 10\n", ""))

    second = start_stator(*flags)

    assert ask(second, "Scan", TableName="Library")["Count"] == 1
    assert "Orders: set BatchSize for Ship\n" in second.written
    assert "create" not in second.written and "call Ship" not in second.written


def test_a_missing_handler_ends_the_start_before_anything_is_made(start_stator, tmp_path):
    template = shutil.copy(EXAMPLES / "sam/template.yaml", tmp_path)

    with pytest.raises(blackbox.ServerFailed, match=r"line 15: the handler app\.handler of Ship"):
        start_stator(f"--template={template}", "--run-functions")

    assert not (tmp_path / "data").exists()
