"""A fault excuses only the requests that it reaches, and only for the manual's time."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from simulation.product.client import Unserved
from simulation.product.judge import availability
from simulation.product.judge.availability import DOCUMENTED, KEY_FAILS, UNCONFIRMED, is_excused
from simulation.product.ledger import Fault
from simulation.product.plan import KINDS, Plan, Step
from simulation.product.run import simulate
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG


@dataclass(eq=False)
class Process:
    region: Any
    command: str
    zone: str


class Pool:
    def __init__(self):
        self.nodes = [Process(self, "node", zone) for zone in "abc"]
        self.gateway = Process(self, "gateway", "a")
        self.supervisor = Process(self, "supervisor", "a")

    def processes(self, _command):
        return [self.supervisor]

    def has(self, process):
        return process.region is self


HERE, THERE = Pool(), Pool()
_, B, C = HERE.nodes
DEAF, DOUBT = "does not listen", "may or may not have taken effect"
UNREACHED, READING = "Region us-east-1 cannot be reached", "The archive is still being read"


def request(began, status=500, operation="PutItem", *, seconds=0.1, table="plain", text=""):
    return Unserved(HERE, HERE.gateway, operation, {table}, began, began + seconds, status, text)


def fault(name, *victims, began=20, ended=40, table=""):
    return name, Fault(began, ended, list(victims), table)


# The faults, a request that they excuse, and a similar one that they do not.
CASES = {
    "the start": (
        [fault("start", HERE.gateway, began=0, ended=1)],
        request(0.9, None, text=DEAF),
        request(1.1, None, text=DEAF),
    ),
    "a gateway that listens but is not ready": (
        [fault("start", HERE.gateway, began=0, ended=1)],
        request(0.9, 503, text=NO_CATALOG),
        request(1.1, 503, text=NO_CATALOG),
    ),
    "another Region's start": (
        [fault("start", THERE.gateway, began=0, ended=0.5)],
        request(2, 503, text=UNREACHED),
        request(2.6, 503, text=UNREACHED),
    ),
    "a new supervisor": (
        [fault("new leader", HERE.supervisor, ended=20)],
        request(31, 503, "DescribeContinuousBackups", text=UNCONFIRMED),
        request(33, 503, "DescribeContinuousBackups", text=UNCONFIRMED),
    ),
    "a slow archive": ([], request(9, 503, seconds=4, text=READING), request(9, 503, text=READING)),
    "a documented 503": ([], request(9, 503, text="is being loaded into memory"), request(9, 503)),
    "a new strong table": (
        [],
        request(5, 200, table="strong", seconds=3),
        request(9, 200, table="strong", seconds=3),
    ),
    "lost packets": ([fault("lost packets")], request(30, 200), request(30, text=DOUBT)),
    "a broken connection": (
        [fault("broken connections")],
        request(30, text=DOUBT),
        request(30, 500, "GetItem", text=DOUBT),
    ),
    "a mended connection": ([fault("broken connections")], request(41, None), request(43, None)),
    "a destroyed key's table": (
        [fault("destroyed key", table="own")],
        request(30, 503, table="own", text=KEY_FAILS),
        request(30, 503, text=KEY_FAILS),
    ),
    "a destroyed key's error": (
        [fault("destroyed key", table="plain")],
        request(30, 503, text=KEY_FAILS),
        request(30, 503),
    ),
    "a write of 56 MB": (
        [fault("longest as JSON", B)],
        request(30, 503, text="Too many writes of this partition wait for a disk"),
        request(30, 503),
    ),
    "the audit": (
        [fault("audit_outage")],
        request(30, 503, text="cannot be put on record"),
        request(30, 503),
    ),
    "a procedure": (
        [fault("lose_two_copies", ended=90), fault("lose_majority", B, C)],
        request(49),
        request(51),
    ),
    "a lost Region": (
        [fault("lose_region"), fault("crash_everything", *THERE.nodes)],
        request(30, 503, "UpdateTable", text=UNREACHED),
        request(30, 503, "UpdateTable"),
    ),
    "Regions apart": (
        [fault("cut_regions")],
        request(30, table="strong"),
        request(30, 503, "CreateTable"),
    ),
    "before a fault": ([fault("crash", B)], request(19.95), request(19)),
    "a lost zone": ([fault("crash_zone", B)], request(21.9), request(22.1, 503)),
    "a late answer": (
        [fault("freeze", B)],
        request(20, 200, seconds=2.5),
        request(20, 200, seconds=7),
    ),
    "two zones": ([fault("crash", B), fault("freeze", C, began=30)], request(39), request(25)),
    "a copy that is still lost": (
        [fault("lose_node", B, began=5, ended=5), fault("crash", C)],
        request(39),
        request(9),
    ),
    "the return": ([fault("lose_majority", B, C)], request(45), request(51)),
    "a stop": (
        [fault("terminate", B), fault("terminate", HERE.gateway, began=30)],
        request(30, None),
        request(20),
    ),
    "the only supervisor": (
        [fault("crash", HERE.supervisor)],
        request(30, 503, "UpdateTable"),
        request(20, 503),
    ),
    "the store": ([fault("store_outage", B)], request(30, 503, "CreateBackup"), request(30)),
    "another Region": (
        [fault("crash_everything", *THERE.nodes)],
        request(30, table="strong"),
        request(30),
    ),
}


@pytest.mark.parametrize("faults, excused, other", CASES.values(), ids=CASES)
def test_a_request_that_is_not_served_needs_a_cause(faults, excused, other):
    assert is_excused(excused, faults, {"strong": 5})
    assert not is_excused(other, faults, {"strong": 5})


@pytest.mark.long
def test_a_pool_whose_elections_are_too_slow_fails_the_run():
    def failure(seed):
        steps = Step("lose_node", seed, 4.0), Step("burst", 1, 2.5)
        return simulate(Plan(1, (3,), (), {"election_timeout": 6_000}, steps)).failure

    seeds = 8, 3, 1  # Each loses another node, so one loses the table's leader.
    assert any("not served despite two sound zones" in failure(each) for each in seeds)


def test_the_faults_and_pages_that_it_names_exist():
    named = *availability.OF_ONE_ZONE, *availability.OF_ONE_REGION, *availability.OF_THE_STORE
    docs = Path(__file__).parents[4] / "docs"

    assert all(KINDS[each].is_fault for each in named)
    assert all(text in (docs / page).read_text() for text, (page, _) in DOCUMENTED.items())
