"""`make bench-interfaces` sends every operation by every interface, and counts only right answers.

The Go program is built with the flags of the testbed's, so Go compiles gRPC once for both.
"""

import json
import os
import subprocess
import sys

import pytest

from docs.pages import ROOT
from testbed.cache import kept
from testbed.programs import make_with_go

pytestmark = [pytest.mark.long, pytest.mark.timeout(180, func_only=True)]

SOURCES = [
    *sorted(ROOT.glob("benchmarks/interfaces/go_load/*")),
    *sorted(ROOT.glob("proto/stator/v1/*.proto")),
]
INTERFACES = ["http", "unary", "stream", "boto3", "async", "blocking"]
KEY = "AKIASTATORBENCHMARK1 not-a-secret/only-for-the-benchmark"

# In a process of its own, because the benchmarks' module names would hide directories of tests.
PROGRAM = """
import json, sys
from dataclasses import replace
from harness.comparison import Run
from harness.load import ask
from harness.servers import SIGNER
from interfaces import measuring
from interfaces.loads import Bench, Target
from interfaces.workloads import SMALL, prepare, workload_of

def verdict(operation, interface, **changes):
    workload = replace(workload_of(target.port, operation, SMALL), **changes)
    try:
        return len(bench.callers(interface, bench.saved(workload), 1).send(0).latencies)
    except SystemExit as error:
        return str(error)

def stamp_after_put(interface):
    verdict("PutItem", interface)
    first = workload_of(target.port, "GetItem", SMALL).requests[0]
    return ask(target.port, SIGNER, "GetItem", first)["Item"]["writeStamp"]["S"]

run, target = Run(64, 1, 0.01, 0, None, None), Target(*map(int, sys.argv[2:]))
with run.stack:
    bench = Bench.start(run, target)
    prepare(target.port, SMALL)
    print(json.dumps(eval(sys.argv[1])))
"""


@pytest.fixture(scope="module")
def cache():
    def build(folder):
        make_with_go(ROOT, f"STATOR_CACHE={folder}", f"{folder}/go_load/go_load")

    return kept("go-load", "".join(source.read_text() for source in SOURCES), build)


@pytest.fixture
def evaluate(cache, start_stator, tmp_path):
    """Evaluates an expression in PROGRAM, against a server that verifies signatures."""
    (tmp_path / "keys").write_text(KEY)
    server = start_stator("--access-keys", str(tmp_path / "keys"), "--deduplicate-retries")
    target = map(str, (server.process.pid, server.port, server.grpc_port))
    environment = os.environ | {"PYTHONPATH": str(ROOT / "benchmarks"), "STATOR_CACHE": str(cache)}

    def run(expression):
        words = [sys.executable, "-c", PROGRAM, expression, *target]
        printed = subprocess.check_output(words, env=environment, text=True)
        return json.loads(printed.splitlines()[-1])

    return run


@pytest.mark.thorough
def test_every_aim_and_every_operation_is_measured(evaluate):
    found = evaluate("measuring.of_everything(bench, ['small'])")
    saved = json.loads((ROOT / "docs/performance.json").read_text())["interfaces"]

    assert {name: [*cases] for name, cases in found["aims"].items()} == {
        name: [*cases] for name, cases in saved["aims"].items()
    }
    assert len(found["server"]) == len(found["python"]) == 14
    for operation, kinds in found["server"].items():
        cell = kinds["small"] | found["python"][operation]["small"]
        assert [*cell] == INTERFACES
        assert all(it["microseconds"] > 0 and it["rate"] > 0 for it in cell.values())


def test_the_go_program_counts_neither_an_error_nor_an_answer_that_lacks_items(evaluate):
    put = {"TableName": "absent", "Item": {"id": {"S": "a"}}}
    found = evaluate(f"""[
        (
            verdict("Query", interface),
            verdict("Query", interface, items=11),
            verdict("PutItem", interface, requests=[{put}]),
        )
        for interface in ("http", "unary", "stream")
    ]""")

    for right, lacking, failed in found:
        assert right == 1
        assert "10 items instead of 11" in lacking
        assert "ResourceNotFoundException" in failed


def test_the_python_program_ends_at_an_answer_that_lacks_items(evaluate):
    right, lacking = evaluate("verdict('Query', 'async'), verdict('Query', 'async', items=11)")

    assert right == 1
    assert lacking.endswith("has ended")


def test_the_same_put_changes_its_item_each_time(evaluate):
    stamps = evaluate(f"[stamp_after_put(interface) for interface in {INTERFACES * 2}]")

    assert len(set(stamps)) == 12
