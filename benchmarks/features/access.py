"""`make bench-access`: what a policy costs a busy server.

    PYTHONPATH=benchmarks python -m features.access [--quick]

One server is asked in turns by an administrator and by users with policies.
"""

from __future__ import annotations

import argparse
import contextlib
import statistics
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import boto3

from harness.load import Connections, Signer
from harness.processor_time import given_nanoseconds
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server, servers
from harness.workloads import OWN_KEYS, TABLES, item, policy, prepare, requests

CLIENTS = 16
TURN_SECONDS = 0.25
WORKLOADS = ("GetItem 1 KB", "PutItem 1 KB", "UpdateItem counter", "Query of ten")
NAMES = {"ForAllValues:StringEquals": {"dynamodb:Attributes": [*item(0), "hits", "at"]}}
CONDITIONS: dict[str, dict[str, Any]] = {
    "tables": {},
    "keys": OWN_KEYS,
    "attributes": OWN_KEYS | NAMES,
}


def main() -> None:
    parser = argparse.ArgumentParser(description="Users with policies beside an administrator")
    parser.add_argument("--quick", action="store_true", help="three rounds")
    parser.add_argument("--rounds", type=int, default=15)
    options = parser.parse_args()
    rounds, server = 3 if options.quick else options.rounds, servers()[0]
    lines = foreword(rounds)
    with contextlib.ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        stack.callback(server.stop)
        server.start(parent)
        prepare(server.port, SIGNER)
        signers = {"": SIGNER} | {name: user(server, name) for name in CONDITIONS}
        server.wait_until_at_rest()
        for workload in WORKLOADS:
            lines += compare(workload, server, signers, rounds)
    print("\n".join(lines))


def user(server: Server, name: str, tables: Sequence[str] = TABLES) -> Signer:
    """A new user with the condition of this name. A tag says whose the items are."""
    iam = boto3.client(
        "iam",
        endpoint_url=f"http://127.0.0.1:{server.port}",
        region_name="us-east-1",
        aws_access_key_id=ACCESS_KEY,
        aws_secret_access_key=SECRET,
    )
    document = policy(CONDITIONS[name], tables)
    with contextlib.closing(iam):
        iam.create_user(UserName=name, Tags=[{"Key": "tenant", "Value": "customer"}])
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=document)
        made = iam.create_access_key(UserName=name)["AccessKey"]
    return Signer(made["AccessKeyId"], made["SecretAccessKey"])


def compare(workload: str, server: Server, signers: dict[str, Signer], rounds: int) -> list[str]:
    """The rows of one workload."""
    signed = {name: requests(workload, signer, 4_000) for name, signer in signers.items()}

    def turn(name: str) -> tuple[float, float]:
        with contextlib.closing(Connections(server.port, CLIENTS)) as opened:
            opened.run(signed[name], TURN_SECONDS / 10)
            before = sum(given_nanoseconds(server))
            outcome = opened.run(signed[name], TURN_SECONDS)
            used = sum(given_nanoseconds(server)) - before
        if outcome.errors:
            raise SystemExit(f"{workload} was answered with errors: {outcome.first_error!r}")
        return outcome.operations_per_second, used / len(outcome.latencies) / 1000

    turns = [{name: turn(name) for name in [*signers][:: (-1) ** n]} for n in range(rounds)]
    rows = []
    for name in CONDITIONS:
        cells = [workload, name]
        for column, form in enumerate((",.0f", ".1f")):
            pairs = [(each[""][column], each[name][column]) for each in turns]
            cells += [format(statistics.median(side), form) for side in zip(*pairs, strict=True)]
            cells.append(f"x {statistics.median(b / a for a, b in pairs):.3f}")
        rows.append(f"| {' | '.join(cells)} |")
    return rows


def foreword(rounds: int) -> list[str]:
    return [
        f"One process, {CLIENTS} clients, median of {rounds} rounds. *Tables* allows four actions",
        "on three tables, *keys* adds a condition on `dynamodb:LeadingKeys`, and *attributes* one",
        "on `dynamodb:Attributes`. The aim is a cost of at most 5%.",
        "",
        "| | policy | administrator, per second | user | ratio | processor µs | user | ratio |",
        "| --- " * 8 + "|",
    ]


if __name__ == "__main__":
    main()
