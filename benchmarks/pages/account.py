"""The opening of the performance page, and the README's figures."""

from __future__ import annotations

from pathlib import Path
from string import Template

from bill import charges
from bill.charges import of_stator, total
from bill.sizing import EXAMPLE, sized
from pages import interface_tables
from pages.bill_tables import DYNAMODB, LOADS, below, break_even, request_milliseconds
from pages.performance_page import Figures, milliseconds, text_table, whole

SATURATED = "three zones, PutItem, {clients} clients, compared with etcd"
SPREAD = "three zones, puts over 100 partitions, compared with etcd"


def account(figures: Figures) -> str:
    origin, measured = figures["origin"], figures["bill"]
    write, read = request_milliseconds(sized(measured, EXAMPLE))
    saturated, _ = figures["speed"]["lines"][SATURATED.format_map(origin)]["processor"]
    return _template("account").substitute(
        origin,
        **_latencies(figures["latencies"]),
        write_cpu=milliseconds(write),
        read_cpu=milliseconds(read),
        saturated_share=f"{sum(saturated) / 1000 / write * 100:.0f} %",
        bills=_bills(measured),
        break_even=break_even(measured, "the first row's"),
    )


def headlines(figures: Figures) -> str:
    measured = figures["bill"]
    write, read = request_milliseconds(sized(measured, EXAMPLE))
    dollars = total(of_stator(measured, EXAMPLE))
    return _template("headlines").substitute(
        figures["origin"],
        **interface_tables.of_readme(figures["interfaces"]),
        peers=_peers(figures["speed"]["servers"]),
        spread=f"{figures['partitions-100']['lines'][SPREAD]['ratio']:.2f}",
        write_cpu=milliseconds(write),
        read_cpu=milliseconds(read),
        load="{} GB with {} writes and {} reads a second".format(*map(whole, EXAMPLE)),
        dollars=whole(dollars),
        provisioned=whole(total(charges.provisioned(EXAMPLE))),
        below=below(charges.break_even(measured, charges.provisioned)),
    )


def _template(name: str) -> Template:
    file = Path(__file__).with_name(f"{name}.template")
    return Template(file.read_text(encoding="utf-8").strip())


def _peers(servers: Figures) -> str:
    rows = [
        [
            name,
            whole(server["put"]["many"]["rate"]),
            whole(server["get"]["many"]["rate"]),
            milliseconds(server["put"]["one"]["p50"]),
            milliseconds(server["get"]["one"]["p50"]),
        ]
        for name, server in servers.items()
    ]
    columns = "synced writes a second", "strong reads a second", "one write, ms", "one read, ms"
    return text_table(("", *columns), rows)


def _latencies(requests: Figures) -> dict[str, str]:
    texts: dict[str, str] = {}
    for name, request in requests.items():
        texts[f"{name}_p50"] = milliseconds(request["p50"])
        texts[f"{name}_rate"] = whole(request["rate"])
        texts[f"{name}_p99"] = whole(request["p99"])
    return texts


def _bills(measured: Figures) -> str:
    rows = []
    for load in LOADS.values():
        dollars = total(of_stator(measured, load))
        differences = (_difference(dollars / total(of(load))) for of in DYNAMODB.values())
        rows.append([*map(whole, load), f"${whole(dollars)}", *differences])
    against = (f"against {name}" for name in DYNAMODB)
    columns = "GB of items", "writes a second", "reads a second", "Stator, a month", *against
    return text_table(columns, rows)


def _difference(ratio: float) -> str:
    percent = f"{abs(ratio - 1) * 100:.0f} %"
    return f"**{percent} more**" if ratio > 1 else f"{percent} less"
