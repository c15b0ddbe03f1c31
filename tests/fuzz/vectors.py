"""The targets for vector indexes: a SearchVectors request, and the file of a saved graph."""

from __future__ import annotations

import numpy as np
import orjson
from xxhash import xxh3_64_digest

from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.features.vectors import search_vectors
from stator_core.features.vectors.search import Search
from stator_core.model.tables.status import table_active
from stator_core.model.tables.table import VectorDefinition
from stator_core.requests.tables import create_table
from stator_node.features.vectors.arrays import links
from stator_node.features.vectors.arrays.graph import Graph
from support.table_bodies import attributes, create_body
from support.vectors import search, vector_index

_BODY = create_body(
    AttributeDefinitions=attributes(pk="S", tenant="B", year="N"),
    VectorIndexes=[vector_index(hash_="tenant", filters="year"), vector_index("all")],
)
TABLE = table_active(create_table.parse(_BODY).table(iter((1, 2, 3)), "id", 0, "r", "1" * 12))
WHERE = {"tenant": {"B": "YQ=="}, "year": {"N": "1"}}
ENTRY = {"pk": {"S": "a"}, "v": {"S": "1,2,3"}, **WHERE}
DEFINITION = VectorDefinition("v", 1, "EUCLIDEAN")


def search_request(data: bytes) -> None:
    """The body of SearchVectors: refused, or it reaches a partition as it is and is answered."""
    try:
        body = orjson.loads(data)
    except orjson.JSONDecodeError:
        return
    if not isinstance(body, dict):
        return
    try:
        index, asked = search_vectors.parse(body).bind(TABLE)
    except InternalServerError:
        raise
    except DynamoDBError as error:
        orjson.dumps(error.body())
        return
    assert index.vector is not None
    assert Search.decode(asked.encode()) == asked
    assert np.isfinite(np.frombuffer(asked.vector, "<f4")).all()
    found = asked.found(index.vector, [(0.0, ENTRY)], 1)
    asked.answer(index.vector, [found], reports_capacity=True)


def saved_links(data: bytes) -> None:
    """What follows a right checksum: refused, or FAISS can search and extend it."""
    try:
        found = links.decode(xxh3_64_digest(data) + data)
    except links.LinksDamaged:
        return
    vectors = np.arange(len(found.levels), dtype=np.float32)[:, None]
    graph = Graph.of_links(DEFINITION, found, [vectors], len(vectors))
    graph.add(vectors, np.arange(1), lambda step: step())
    assert (graph.candidates(vectors[:1], 4, 8, None) <= len(vectors)).all()


def _saved() -> bytes:
    graph, rows = Graph(DEFINITION, 20), np.arange(20)
    graph.add(rows.astype(np.float32)[:, None], rows, lambda step: step())
    return links.encode(graph.links(rows.astype(np.uint64), rows >= 0))[8:]


SEARCHES = [
    orjson.dumps({"TableName": "Things", **each})
    for each in (
        search(1, "-2.5e3", ".5", where=WHERE, ProjectionExpression="v[0], #year"),
        search(1, 0, 0, index="all", ReturnConsumedCapacity="TOTAL"),
    )
]
SAVED = [_saved()]
