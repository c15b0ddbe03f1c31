"""`stator local --template`, with real processes."""

from __future__ import annotations

import shutil
import time

import pytest

from support import blackbox
from support.templates import EVERY_KIND, EXAMPLES, service, with_processor, write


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


@pytest.mark.long
@pytest.mark.parametrize("zones", [1, pytest.param(3, marks=pytest.mark.thorough)])
def test_seeds_reach_the_function_of_their_own_stack_with_its_layers(start_stator, tmp_path, zones):
    layers = """\
  Source:
    Type: AWS::Serverless::LayerVersion
    Metadata: {BuildMethod: python3.13}
    Properties: {ContentUri: source}
  Packed: {Type: AWS::Serverless::LayerVersion, Properties: {ContentUri: packed.zip}}
  Absent: {Type: AWS::Serverless::LayerVersion, Properties: {ContentUri: absent}}
Globals: {Function: {Layers: [!Ref Source]}}
"""
    for name in "ab":
        files = {
            "template.yaml": with_processor("Layers: [!Ref Packed, !Ref Absent]") + layers,
            "app.py": "import keys, own\ndef handler(e, _): print(own.NAME, 'got', keys.of(e))",
            "source/keys.py": "def of(e): return e['Records'][0]['dynamodb']['Keys']['id']['S']",
            "source/own.py": "NAME = 'replaced by the later layer'",
            "packed/python/own.py": f"NAME = '{name}'",
            "seed.json": [{"id": f"item-{name}"}] * 2,
        }
        write(tmp_path / name, files)
        shutil.make_archive(tmp_path / name / "packed", "zip", tmp_path / name / "packed")
    sources = [{"table": f"{it}-Things", "sources": [f"{it}/seed.json"]} for it in "ab"]
    custom = {"dynamodb": {"start": {"seed": True}, "seed": {"all": {"sources": sources}}}}
    write(tmp_path, {"serverless.yml": service(f"custom: {custom}")})
    templates = "a/template.yaml", "b/template.yaml", "serverless.yml"
    flags = [f"--template={tmp_path / each}" for each in templates]

    server = start_stator(*flags, "--run-functions", f"--zones={zones}")

    wait_for(server, "a-Processor: a got item-a")
    wait_for(server, "b-Processor: b got item-b")
    assert server.written.count(" got item-") == 2
    assert "absent/python is missing" in server.written
