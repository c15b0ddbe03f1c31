"""The tables of the part `interfaces`: its aims, and its matrix for the server and for Python."""

from __future__ import annotations

import statistics
from collections.abc import Sequence
from typing import NamedTuple

from pages.performance_page import Figures, text_table, whole


class Aim(NamedTuple):
    text: str
    bound: float
    is_least: bool = False


AIMS = {
    "stream": Aim("CPU time by the stream, over HTTP's", 1.0),
    "page": Aim("the same for a page of 1 MB", 1.3),
    "unary": Aim("CPU time of a unary get beyond HTTP's, over an empty call of grpc.aio", 1.4),
    "rate": Aim("gets a second of one Python process, over boto3's with threads", 5, is_least=True),
    "p50": Aim("p50 of one Python caller's gets, over boto3's", 0.6),
    "shares": Aim("a protocol's share of its own rate, with 256 callers of both", 0.35, True),
    "neighbour": Aim("another table's p99 in ms, beside unary pages of 1 MB", 20),
}


def of_page(figures: Figures) -> dict[str, str]:
    rows = [aim_cells(name, figures["aims"][name]) for name in AIMS]
    return {
        "interface_aims": text_table(("", "measured (spread)", "aim"), rows),
        "interface_costs": _costs(figures["server"]),
        "python_rates": _python_rates(figures["python"]),
    }


def of_readme(figures: Figures) -> dict[str, str]:
    aims = figures["aims"]
    return {
        "stream_get": f"{statistics.median(aims['stream']['get']):.2f}",
        "python_rate": f"{statistics.median(aims['rate']['async']):.1f}",
    }


def aim_cells(name: str, cases: dict[str, list[float]]) -> list[str]:
    """Each case has a figure for each round. The aim is missed if one case's median misses it."""
    aim, medians = AIMS[name], [round(statistics.median(rounds), 2) for rounds in cases.values()]
    is_met = min(medians) >= aim.bound if aim.is_least else max(medians) <= aim.bound
    bound = f"at least {aim.bound}" if aim.is_least else f"at most {aim.bound}"
    shown = "; ".join(f"{case} {_with_spread(rounds)}".strip() for case, rounds in cases.items())
    return [aim.text, shown, bound if is_met else f"{bound}: **missed**"]


def _costs(matrix: Figures) -> str:
    rows = []
    for operation, kinds in matrix.items():
        cells = [operation]
        for cell in kinds.values():
            http, unary, stream = (cell[it]["microseconds"] for it in ("http", "unary", "stream"))
            cells += [whole(http), f"{unary / http:.1f}", f"{stream / http:.2f}"]
        rows.append(cells)
    columns = ["operation"]
    for kind in matrix["GetItem"]:
        columns += [f"{kind}: HTTP µs", f"{kind}: unary", f"{kind}: stream"]
    return text_table(columns, rows)


def _python_rates(matrix: Figures) -> str:
    def over_boto3(client: str, kind: str) -> str:
        cells = (kinds[kind] for kinds in matrix.values())
        return _with_spread([cell[client]["rate"] / cell["boto3"]["rate"] for cell in cells], 1)

    kinds = [*matrix["GetItem"]]
    rows = [
        [client, *(over_boto3(client, kind) for kind in kinds)] for client in ("async", "blocking")
    ]
    return text_table(("client", *kinds), rows)


def _with_spread(values: Sequence[float], digits: int = 2) -> str:
    median, least, most = statistics.median(values), min(values), max(values)
    return f"{median:.{digits}f} ({least:.{digits}f}\N{EN DASH}{most:.{digits}f})"
