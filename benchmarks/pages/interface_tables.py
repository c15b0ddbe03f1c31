"""The tables of the part `interfaces`: its aims, and its matrix for the server and for Python."""

from __future__ import annotations

import statistics
from collections.abc import Sequence
from typing import NamedTuple


class Aim(NamedTuple):
    text: str
    bound: float
    is_least: bool = False


AIMS = {
    "stream GetItem": Aim("CPU time of a get by the stream, over HTTP's", 1.0),
    "stream PutItem": Aim("the same for a put", 1.0),
    "stream Query": Aim("the same for a Query", 1.0),
    "stream page": Aim("the same for a page of 1 MB", 1.3),
    "unary get": Aim("CPU time of a unary get beyond HTTP's, over an empty call of grpc.aio", 1.4),
    "async rate": Aim("gets a second of one Python process, over boto3's with threads", 5, True),
    "blocking rate": Aim("the same for the blocking client, with threads", 5, True),
    "async p50": Aim("p50 of one Python caller's gets, over boto3's", 0.6),
    "blocking p50": Aim("the same for the blocking client", 0.6),
    "stream beside http": Aim("the stream's share of its own rate, beside HTTP", 0.35, True),
    "http beside stream": Aim("HTTP's share, beside the stream", 0.35, True),
    "unary beside http": Aim("unary calls' share, beside HTTP", 0.35, True),
    "http beside unary": Aim("HTTP's share, beside unary calls", 0.35, True),
    "p99 beside pages": Aim("another table's p99 in ms, beside unary pages of 1 MB", 20),
}


def aim_cells(name: str, rounds: Sequence[float]) -> list[str]:
    aim, figure = AIMS[name], round(statistics.median(rounds), 2)
    is_met = figure >= aim.bound if aim.is_least else figure <= aim.bound
    bound = f"at least {aim.bound}" if aim.is_least else f"at most {aim.bound}"
    return [
        aim.text,
        f"{figure:.2f} ({min(rounds):.2f}\N{EN DASH}{max(rounds):.2f})",
        bound if is_met else f"{bound}: **missed**",
    ]
