"""The bank of `transactions/bank.py` on real processes: a thread per client, and both checkers."""

from __future__ import annotations

import http.client
import itertools
import random
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from cluster import porcupine_checker
from simulation.histories.serializability import write_deeds
from simulation.transactions import bank
from simulation.transactions.bank import KEYS, Call, Ledger
from simulation.workloads import TABLES
from support.api.faulty_load import OneTryConnection
from support.blackbox import Server, wait_for
from support.table_bodies import attributes, create_body, index, keys

# No Scan: it is many reads at once, and porcupine tries every order of those.
KINDS = bank.WRITES | bank.READS | {"scan": 0}
AWAY_SECONDS = 0.1


def table_bodies() -> Iterator[dict[str, Any]]:
    """CreateTable for each table of the bank."""
    for table in TABLES:
        yield create_body(
            TableName=table.name,
            KeySchema=keys("pk", "sk"),
            AttributeDefinitions=attributes(**{it.name: "S" for it in table.attribute_definitions}),
            LocalSecondaryIndexes=[index("local", "pk", "value")] if table.local_indexes else None,
        )


class BankLoad:
    """One history, over all lives of a cluster."""

    def __init__(self, key: tuple[str, str] | None = None) -> None:
        self._key = key
        self.ledger = Ledger(time.monotonic_ns)
        self._lock = threading.Lock()
        self._seeds = itertools.count()

    def ask(self, gateway: Server, call: Call) -> bool:
        """One try. False: an SDK would try again."""
        headers = {"amz-sdk-invocation-id": call.invocation} if call.invocation else {}
        with self._lock:
            began = self.ledger.begin(call)
        with closing(OneTryConnection(gateway.url, self._key)) as connection:
            try:
                answer = connection.call(call.operation, call.body, **headers)
                heard = answer.error, answer.body or {}
            except ConnectionRefusedError:
                heard = bank.NOT_BEGUN[0], {}
            except OSError, http.client.HTTPException:
                heard = bank.UNKNOWN, {}
        with self._lock:
            return self.ledger.heard(call, began, *heard)

    def complete(self, gateway: Server, call: Call) -> bool:
        """Ask until there is an answer. Whether it has written."""
        wait_for(lambda: self.ask(gateway, call) or None, f"an answer to {call.name}")
        return call.returned is not None

    @contextmanager
    def clients(
        self, gateways: Sequence[Server], kinds: Mapping[str, float] = KINDS, pause: float = 0.04
    ) -> Iterator[None]:
        """One client at each of these. It repeats a call at any of them."""
        stopping = threading.Event()

        def client(own: Server, chance: random.Random) -> None:
            while not stopping.wait(chance.uniform(0, 2 * pause)):
                with self._lock:
                    call, gateway = self.ledger.draw(kinds, chance), own
                while not self.ask(gateway, call) or chance.random() < 0.1:
                    if stopping.wait(AWAY_SECONDS) or not call.is_repeatable:
                        break
                    gateway = chance.choice(gateways)

        with ThreadPoolExecutor(len(gateways)) as pool:
            running = [pool.submit(client, at, random.Random(next(self._seeds))) for at in gateways]
            try:
                yield
            finally:
                stopping.set()
                for each in running:
                    each.result()

    def wait_for_commits(self, count: int = 10) -> None:
        outcomes = self.ledger.outcomes
        wanted = outcomes["TransactWriteItems"] + count
        wait_for(lambda: outcomes["TransactWriteItems"] >= wanted or None, f"{count} commits")

    def judge(self, gateway: Server, folder: Path) -> None:
        """With the clients gone, no item stays locked, and all that was ever heard has an order."""
        before = self.ledger.outcomes["TransactGetItems"]

        def audit() -> bool | None:
            self.ask(gateway, bank.reading("get together", KEYS))
            return self.ledger.outcomes["TransactGetItems"] > before or None

        wait_for(audit, "all items free")
        print(dict(self.ledger.outcomes))
        write_deeds(folder / "deeds.json", self.ledger.history())
        self.ledger.check()
        theirs = porcupine_checker.verdict(folder / "deeds.json", transactions=True)
        assert theirs.answer == "linearizable", theirs.lines
