"""Vector indexes and searches as tests write them, and the nearest vectors found by hand."""

from __future__ import annotations

import math
import random
import struct

ALL = {"ProjectionType": "ALL"}


def vector(*elements):
    return {"L": [{"N": str(each)} for each in elements]}


def vector_index(name="near", dimensions=3, distance="COSINE", hash_="", filters="", **members):
    """On the attribute `v`. `filters` are separated by blanks."""
    schema = [
        {"AttributeName": each, "SearchSchemaElementType": role}
        for role, names in (("HASH", hash_), ("INLINE_FILTER", filters))
        for each in names.split()
    ]
    index = {"IndexName": name, "VectorAttribute": {"AttributeName": "v"}, "Projection": ALL}
    index |= {"Dimensions": dimensions, "DistanceFunction": distance}
    return index | ({"SearchSchema": schema} if schema else {}) | members


def search(*elements, index="near", top_k=10, where=None, **members):
    """The members of SearchVectors but for the table. `where` has attributes' values."""
    body = {"IndexName": index, "SearchVector": vector(*elements)["L"], "TopK": top_k}
    if where:
        body["SearchConditionExpression"] = " AND ".join(f"#{it} = :{it}" for it in where)
        body["ExpressionAttributeNames"] = {f"#{each}": each for each in where}
        body["ExpressionAttributeValues"] = {f":{each}": it for each, it in where.items()}
    return body | members


def keys_of(answer):
    return [each["Item"]["pk"]["S"] for each in answer["SearchResults"]]


def random_vectors(count, dimensions, seed):
    """By the names of their items."""
    chance = random.Random(seed)
    return {
        f"item-{seed}-{number}": [round(chance.gauss(0, 1), 5) for _ in range(dimensions)]
        for number in range(count)
    }


def score_by_hand(distance, one, other):
    form = f"{len(one)}f"
    one, other = (struct.unpack(form, struct.pack(form, *each)) for each in (one, other))
    if distance == "EUCLIDEAN":
        return math.dist(one, other)
    product = math.fsum(a * b for a, b in zip(one, other, strict=True))
    if distance == "DOT_PRODUCT":
        return product
    return 1 - product / (math.hypot(*one) * math.hypot(*other) or 1)


def nearest_by_hand(distance, vectors, query, count=10):
    """The names of the nearest of `vectors`, the nearest first."""
    score = lambda name: score_by_hand(distance, vectors[name], query)
    return sorted(vectors, key=score, reverse=distance == "DOT_PRODUCT")[:count]
