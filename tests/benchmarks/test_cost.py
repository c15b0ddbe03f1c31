"""`make bench-cost` reads Callgrind's files, and takes the difference of two runs."""

import json
import subprocess
import sys

from docs.pages import ROOT

# In a process of its own, because the benchmarks' module names would hide directories of tests.
PROGRAM = """
import json, sys
from cost import callgrind, costs
now, before = (
    costs.of_requests(*([callgrind.parse(text.splitlines())] for text in side))
    for side in json.load(sys.stdin)
)
(cost,) = now.values()
functions = {costs.python_name(name): count for name, count in cost.by_function.items()}
print(json.dumps([list(costs.rows(now, before)), functions]))
"""


def period(requests, gateway, storage):
    """Each request costs so much in these roles, and the period costs 5,000 more in each."""
    label = {"case": "bare-3", "kind": "put", "requests": requests, "writes": 7 + 2 * requests}
    gateway, storage = 5_000 + requests * gateway, 5_000 + requests * storage
    return f"""\
desc: Trigger: Client Request: {json.dumps(label)}
fn=(below main)
0
cfn=meter_gateway
calls=3 0
0 {gateway}
cfn=meter_storage
calls=1 0
0 {storage}
fn=CPyDef_raft___Raft___step'2
0 {storage - 10}
0 10
cfn=dumps
calls=9 0
0 {gateway}
fn=dumps
0 {gateway}
"""


def test_a_request_costs_what_the_longer_period_adds_in_each_role_and_function():
    sides = [[period(count, 1_000, storage) for count in (10, 50)] for storage in (2_000, 3_000)]
    words = [sys.executable, "-c", PROGRAM]

    printed = subprocess.check_output(
        words, input=json.dumps(sides), cwd=ROOT / "benchmarks", text=True
    )

    (row,), functions = json.loads(printed)
    assert row[:9] == ["bare-3", "put", "1,000", "2,000", "0", "3,000", "4,000", "0.750", "2.0"]
    assert functions == {"raft.Raft.step": 2_000, "dumps": 1_000}
