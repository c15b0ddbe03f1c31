"""`make bench-vectors`: searches beside FAISS alone, and what other requests notice of them.

    PYTHONPATH=benchmarks python -m features.vectors [--quick] [--zones 1|3] [--file EMBEDDINGS.npy]

A file's last rows are the queries.
"""

from __future__ import annotations

import argparse
import contextlib
import multiprocessing
import re
import statistics
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import faiss
import numpy as np
from numpy.typing import NDArray

from harness.clusters import stator_single, stator_zones
from harness.load import Connections, ask
from harness.servers import SIGNER, Server, free_port
from harness.workloads import create_table, fill, key_of
from pages.performance_page import table
from stator_node.features.vectors.arrays.graph import BUILD_BREADTH
from stator_node.features.vectors.arrays.links import WIDTH
from stator_node.features.vectors.arrays.parts import SEARCH_BREADTH
from stator_node.features.vectors.arrays.scores import Vectors, of_length_one

Turn = list[Sequence[int]]  # the other requests' nanoseconds, for each number of clients

VECTORS, DIMENSIONS, QUERIES, TOP_K = 100_000, 384, 500, 10
TOPICS, TOPIC_RANK, SHARED_RANK = 300, 12, 48
OTHER_ITEMS, OTHER_CLIENTS = 1_000, (1, 16)
SEARCHES_PER_SECOND = 100
TURN_SECONDS = 0.5
ROUNDS = 7
FILLED_AT_ONCE = 2_000


def main() -> None:
    parser = argparse.ArgumentParser(description="Vector indexes")
    parser.add_argument("--quick", action="store_true", help="a fifth")
    parser.add_argument("--zones", type=int, choices=(1, 3))
    parser.add_argument("--file", type=Path, help="vectors of a model, as NumPy saves them")
    given = parser.parse_args()
    count = VECTORS // 5 if given.quick else VECTORS
    made = clustered(count + QUERIES) if given.file is None else np.load(given.file)
    library = Library(made[:-QUERIES][:count], made[-QUERIES:])
    results = {
        name: measure(server, library, zones)
        for name, server, zones in (
            ("one process", stator_single(), 1),
            ("three zones", stator_zones(), 3),
        )
        if given.zones in (None, zones)
    }
    columns = list(results.values())
    rows = [[name, *(each[name] for each in columns)] for name in columns[0]]
    lines = [
        f"{len(library.vectors):,} vectors of {DIMENSIONS} dimensions in clusters, by COSINE.",
        f"One client asks for the nearest {TOP_K}. FAISS alone has a graph of the same settings,",
        f"built in {library.build_seconds:.0f} s, with a recall of {library.recall:.3f}. Times are",
        "medians. The other requests are GetItems of another table, of one client and of sixteen;",
        "their p99 is given as a multiple of that at rest (aim: 1.5).",
        *table(("", *results), rows),
    ]
    print(*lines, sep="\n")


def clustered(count: int) -> Vectors:
    """Like embeddings: topics of unequal size that each vary in few directions, and noise."""
    chance = np.random.default_rng(1)

    def normal(*shape: int) -> Vectors:
        drawn = chance.standard_normal(shape, np.float32)
        drawn /= np.float32(shape[-1] ** 0.5)
        return drawn

    weights = 1 / np.arange(10, TOPICS + 10)
    topics = chance.choice(TOPICS, count, p=weights / weights.sum())
    shared = normal(SHARED_RANK, DIMENSIONS)
    vectors = 0.5 * normal(count, DIMENSIONS) + 0.7 * normal(count, SHARED_RANK) @ shared
    for topic in range(TOPICS):
        rows = (topics == topic).nonzero()[0]
        own = normal(len(rows), TOPIC_RANK) @ normal(TOPIC_RANK, DIMENSIONS)
        vectors[rows] += 0.8 * normal(SHARED_RANK) @ shared + 0.6 * own
    return of_length_one(vectors)


class Library:
    """FAISS alone, in one thread."""

    def __init__(self, vectors: Vectors, queries: Vectors) -> None:
        self.vectors, self.queries = vectors, queries
        faiss.omp_set_num_threads(1)
        self._true = faiss.knn(queries, vectors, TOP_K, faiss.METRIC_INNER_PRODUCT)[1]
        self._index = faiss.IndexHNSWFlat(DIMENSIONS, WIDTH, faiss.METRIC_INNER_PRODUCT)
        self._index.hnsw.efConstruction, self._index.hnsw.efSearch = BUILD_BREADTH, SEARCH_BREADTH
        began = time.perf_counter()
        self._index.add(vectors)
        self.build_seconds = time.perf_counter() - began
        self.recall = self.recall_of(self._index.search(queries, TOP_K)[1])

    def recall_of(self, found: Sequence[Sequence[int]]) -> float:
        pairs = zip(found, self._true, strict=True)
        return sum(len({*some} & {*true}) for some, true in pairs) / (TOP_K * len(found))

    def median_ms(self) -> float:
        times = []
        for query in self.queries:
            began = time.perf_counter()
            self._index.search(query[None], TOP_K)
            times.append(1000 * (time.perf_counter() - began))
        return statistics.median(times)


def measure(server: Server, library: Library, zones: int) -> dict[str, str]:
    metrics_port = free_port()
    server.words = [*server.words, f"--metrics-port={metrics_port}", "--memory=8Gi"]
    with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
        try:
            server.start(Path(parent))
            others = Others(server)
            put_vectors(server, library.vectors)
            time.sleep(15)  # for compactions
            wanted = zones * len(library.vectors)
            figures = building(server, others, lambda: has_graphs(metrics_port, wanted))
            return searching(server, others, library) | figures
        finally:
            server.stop()


class Others:
    """Reads of another table."""

    def __init__(self, server: Server) -> None:
        self._port = server.port
        create_table(server.port, SIGNER, "others")
        fill(server.port, SIGNER, "others", ({"id": key_of(n)} for n in range(OTHER_ITEMS)))

    def requests(self) -> list[bytes]:
        bodies = ({"TableName": "others", "Key": {"id": key_of(n)}} for n in range(OTHER_ITEMS))
        return [SIGNER.request("GetItem", each) for each in bodies]

    def turn(self) -> Turn:
        requests = self.requests()
        return [latencies(self._port, requests, each) for each in OTHER_CLIENTS]


def latencies(port: int, requests: list[bytes], clients: int) -> Sequence[int]:
    with contextlib.closing(Connections(port, clients)) as connections:
        outcome = connections.run(requests, TURN_SECONDS)
    assert not outcome.errors, outcome.first_error
    return outcome.latencies


def median_ms(port: int, requests: list[bytes]) -> float:
    return statistics.median(latencies(port, requests, 1)) / 1e6


def p99s(turns: list[Turn]) -> NDArray[np.float64]:
    """Of all these turns' requests together."""
    return np.array([np.percentile(np.concatenate(each), 99) for each in zip(*turns, strict=True)])


def multiples(during: list[Turn], at_rest: NDArray[np.float64]) -> str:
    if not during:
        return "too short"
    return " and ".join(f"{each:.2f}" for each in p99s(during) / at_rest)


def elements(vector: Vectors) -> list[dict[str, str]]:
    """With the 17 digits that a client prints of a float."""
    return [{"N": repr(each)} for each in vector.tolist()]


def put_vectors(server: Server, vectors: Vectors) -> None:
    create_table(server.port, SIGNER, "vectors")
    for start in range(0, len(vectors), FILLED_AT_ONCE):
        some = enumerate(vectors[start : start + FILLED_AT_ONCE], start)
        items = ({"id": {"S": str(number)}, "v": {"L": elements(each)}} for number, each in some)
        fill(server.port, SIGNER, "vectors", items)


def has_graphs(metrics_port: int, wanted: int) -> bool:
    with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}/metrics") as answer:
        page = answer.read().decode()
    loaded, waiting = (
        sum(map(float, re.findall(rf"^stator_vectors_{name}\b.* (\S+)$", page, re.MULTILINE)))
        for name in ("loaded", "awaiting_graph")
    )
    return loaded == wanted and not waiting


def building(server: Server, others: Others, is_built: Callable[[], bool]) -> dict[str, str]:
    """The others read for a third of the time. The build has the cores for the rest."""
    before = [others.turn() for _ in range(ROUNDS)]
    index = {"IndexName": "near", "VectorAttribute": {"AttributeName": "v"}}
    made = {"Dimensions": DIMENSIONS, "DistanceFunction": "COSINE"}
    create = {"Create": index | made | {"Projection": {"ProjectionType": "ALL"}}}
    of_table = {"TableName": "vectors"}

    def is_active() -> bool:
        (shown,) = ask(server.port, SIGNER, "DescribeTable", of_table)["Table"]["VectorIndexes"]
        return bool(shown["IndexStatus"] == "ACTIVE")

    began, figures, phases = time.perf_counter(), {}, {}
    ask(server.port, SIGNER, "UpdateTable", of_table | {"VectorIndexUpdates": [create]})
    for state, phase, is_done in (
        ("is ACTIVE", "is filled", is_active),
        ("has its graphs", "is loaded, and its graphs are built", is_built),
    ):
        during = []
        while not is_done():
            during.append(others.turn())
            time.sleep(4 * TURN_SECONDS)
        figures[f"a new index {state} after"] = f"{time.perf_counter() - began:.0f} s"
        phases[f"others' p99 while it {phase}"] = during
    time.sleep(5)
    after = [others.turn() for _ in range(ROUNDS)]
    at_rest = np.minimum(p99s(before), p99s(after))  # Compactions may have disturbed either.
    return figures | {name: multiples(during, at_rest) for name, during in phases.items()}


def searching(server: Server, others: Others, library: Library) -> dict[str, str]:
    port, of_index = server.port, {"TableName": "vectors", "IndexName": "near", "TopK": TOP_K}
    bodies = [of_index | {"SearchVector": elements(each)} for each in library.queries]
    time.sleep(5)
    answers = [ask(port, SIGNER, "SearchVectors", each)["SearchResults"] for each in bodies]
    recall = library.recall_of([[int(it["Item"]["id"]["S"]) for it in each] for each in answers])
    searches, gets = [SIGNER.request("SearchVectors", each) for each in bodies], others.requests()
    times, at_rest, during = [], [], []
    for _ in range(ROUNDS):
        own = median_ms(port, searches), median_ms(port, gets)
        times.append((*own, library.median_ms()))
        at_rest.append(others.turn())
        with searched(port, searches):
            during.append(others.turn())
    beside = multiples(during, p99s(at_rest))
    search, get, alone = np.median(times, 0)
    return {
        "recall (aim: 0.95)": f"{recall:.3f}",
        "a search": f"{search:.2f} ms",
        "FAISS alone; a GetItem": f"{alone:.2f} ms; {get:.2f} ms",
        "a search, of 3 times FAISS and a GetItem (aim: 1)": f"{search / (3 * alone + get):.2f}",
        f"others' p99 beside {SEARCHES_PER_SECOND} searches a second": beside,
    }


@contextlib.contextmanager
def searched(port: int, searches: list[bytes]) -> Iterator[None]:
    """By a process of its own, so that it does not hold up the one that measures."""
    send: Any = lambda: Connections(port, 4).run_at(searches, 60, SEARCHES_PER_SECOND)
    process = multiprocessing.get_context("fork").Process(target=send)
    process.start()
    try:
        time.sleep(0.2)
        yield
    finally:
        process.kill()
        process.join()


if __name__ == "__main__":
    main()
