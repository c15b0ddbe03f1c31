"""The tables of the pages on sizing and on the bill, from each version's measured figures."""

from __future__ import annotations

from functools import partial

from bill import archive, charges, traffic
from bill.charges import Charge, Version, of_stator, total
from bill.sizing import (
    EXAMPLE,
    ZONES,
    Load,
    Pool,
    Tier,
    disk_operations,
    for_a_request,
    sized,
    sound_turns,
)
from harness.commits import RELEASE_NAME
from pages.performance_page import Figures, milliseconds, text_table, whole

THIS = "this version"
RULES: dict[str, archive.Rule] = {THIS: archive.of_this_version, RELEASE_NAME: archive.of_release}
LOADS = {
    "the example": EXAMPLE,
    "a small pool": EXAMPLE.times(0.05),
    "mostly reads": Load(1_000, 1_000, 50_000),
}
DYNAMODB = {"DynamoDB, provisioned": charges.provisioned, "DynamoDB, on demand": charges.on_demand}
TURNS = "storage writes", "storage reads", "storage mix", "gateway writes", "gateway reads"


def text(figures: Figures) -> str:
    return "\n\n".join((of_sizing(figures) | of_method(figures)).values())


def of_sizing(figures: Figures) -> dict[str, str]:
    versions = versions_of(figures)
    return {"loads": loads(versions), "bill": bill(versions), "example": example(figures[THIS])}


def of_method(figures: Figures) -> dict[str, str]:
    rows = [[name, *row] for name, of in DYNAMODB.items() for row in _priced(of(EXAMPLE))]
    return {
        "costs": costs(versions_of(figures)),
        "turns": turns(figures),
        "dynamodb": text_table(("billing", "line", "$ for each", "in a month", "$"), rows),
    }


def versions_of(figures: Figures) -> dict[str, Version]:
    return {name: Version(measured, RULES[name]) for name, measured in figures.items()}


def loads(versions: dict[str, Version]) -> str:
    own = versions[THIS]
    free = own.measured["stored item"] | {"scrub_microseconds": 0}
    unscrubbed = own._replace(measured=own.measured | {"stored item": free})

    def column(load: Load) -> dict[str, str]:
        pool, dollars = sized(own.measured, load), total(of_stator(own, load))
        sooner = own._replace(rule=partial(archive.of_this_version, interval_seconds=2))
        others = {name: of_stator(it, load) for name, it in versions.items() if name != THIS}
        return {
            "GB of items": whole(load.gigabytes),
            "writes; reads a second": f"{whole(load.writes)}; {whole(load.reads)}",
            "partitions": whole(load.partitions),
            "storage pods; gateways": f"{pool.storage.pods}; {pool.gateways.pods}",
            "**Stator, $ a month**": f"**{whole(dollars)}**",
            "the hourly scrubs' part of that": whole(dollars - total(of_stator(unscrubbed, load))),
            "with an RPO of two seconds, not five": whole(total(of_stator(sooner, load))),
            **{f"Stator {name}": whole(total(each)) for name, each in others.items()},
            **{name: whole(total(of(load))) for name, of in DYNAMODB.items()},
            "Stator over provisioned": f"{dollars / total(charges.provisioned(load)):.2f}",
        }

    columns = [column(each) for each in LOADS.values()]
    rows = [[name, *(each[name] for each in columns)] for name in columns[0]]
    return "\n\n".join([text_table(("", *LOADS), rows), break_even(own, "the example's")])


def break_even(version: Version, whose: str) -> str:
    provisioned, on_demand = (_below(charges.break_even(version, of)) for of in DYNAMODB.values())
    return (
        f"In {whose} proportions, provisioned DynamoDB is cheaper {provisioned}.\n"
        f"On demand it is cheaper {on_demand}."
    )


def _below(load: Load | None) -> str:
    if load is None:
        return "even at the example's size"
    return "below about {} GB, {} writes and {} reads a second".format(*map(whole, load))


def bill(versions: dict[str, Version]) -> str:
    bills = [of_stator(each, EXAMPLE) for each in versions.values()]
    sums = [cell for each in bills for cell in ("", f"**{whole(total(each))}**")]
    columns = [cell for name in versions for cell in (f"{name} uses", f"{name}, $")]
    return text_table(("", "$ for each", *columns), [*_priced(*bills), ["**a month**", "", *sums]])


def _priced(*bills: list[Charge]) -> list[list[str]]:
    return [
        [
            line[0].what,
            f"{line[0].price:g}",
            *(cell for it in line for cell in (f"{whole(it.amount)} {it.unit}", whole(it.dollars))),
        ]
        for line in zip(*bills, strict=True)
    ]


def example(measured: Figures) -> str:
    pool = sized(measured, EXAMPLE)

    def row(name: str, tier: Tier, size: str) -> list[str]:
        return [
            f"{tier.pods} {name}",
            f"1 core, {size}",
            f"{whole(tier.writes)} \N{MULTIPLICATION SIGN} {tier.write_milliseconds:.2f} ms",
            f"{whole(tier.reads)} \N{MULTIPLICATION SIGN} {tier.read_milliseconds:.2f} ms",
            f"{whole(tier.scrub_milliseconds)} ms",
            f"{whole(tier.archive_milliseconds)} ms",
            f"{whole(tier.rest_milliseconds)} ms",
            f"{whole(tier.milliseconds)} ms",
        ]

    rows = [
        row("storage pods", pool.storage, f"2Gi, {charges.volume_gigabytes(measured, pool)} GB"),
        row("gateways", pool.gateways, "512Mi"),
    ]
    columns = "", "each has", "writes", "cold reads", "scrubs", "archive", "at rest", "in a second"
    write, read = map(milliseconds, request_milliseconds(pool))
    return (
        f"{text_table(columns, rows)}\n\nA write passes a gateway and two storage pods, so it "
        f"takes {write} ms in all. A read passes one of each, and takes {read} ms."
    )


def request_milliseconds(pool: Pool) -> tuple[float, float]:
    """Return the CPU time of a write and of a cold read in all pods, with a zone lost."""
    _, storage, gateways = pool
    write = gateways.write_milliseconds + (ZONES - 1) * storage.write_milliseconds
    return write, gateways.read_milliseconds + storage.read_milliseconds


def costs(versions: dict[str, Version]) -> str:
    own, *others = map(_costs, versions.values())
    rows = [
        [
            name,
            *(whole(each[name]) for each in (own, *others)),
            *(f"{figure / each[name]:.2f}" if each[name] else "" for each in others),
        ]
        for name, figure in own.items()
    ]
    return text_table(("", *versions, *("ratio" for _ in others)), rows)


def _costs(version: Version) -> dict[str, float]:
    measured = version.measured
    _, storage, gateways = pool = sized(measured, EXAMPLE)
    write, read = request_milliseconds(pool)
    sent, archived = traffic.of_pool(measured["traffic"], pool), version.rule(measured, pool)
    periodic = (sent.reports + sent.pings) / EXAMPLE.writes
    reads, writes = disk_operations(measured, pool)
    of_a_write = partial(for_a_request, measured, "storage writes", rate=storage.writes)
    return {
        "storage pods": storage.pods,
        "gateways": gateways.pods,
        "CPU µs of a write, in all pods": 1000 * write,
        "of a cold read": 1000 * read,
        "of a scrub, for 1,000 items": 1000 * measured["stored item"]["scrub_microseconds"],
        "wake-ups of a storage pod, for 100 writes": 100 * of_a_write("wake_ups"),
        "syncs that reach the disk, with its peers'": 100 * of_a_write("disk_flushes"),
        "packets of all pods and the client": 100 * of_a_write("packets"),
        "bytes between zones for a write": sent.writes / EXAMPLE.writes + periodic,
        "the same with random items": traffic.for_a_request(measured["traffic"], "random")
        + periodic,
        "the reports among them": sent.reports / EXAMPLE.writes,
        "the pings among them": sent.pings / EXAMPLE.writes,
        "a volume's reads a second": reads,
        "its writes": writes,
        "bytes of an item on a volume": measured["stored item"]["bytes"],
        "of an item in the archive": measured["archived item"]["stored"],
        "of a change in the archive": measured["archived change"]["stored"],
        "the archive's GB": archived.gigabytes,
        "its requests a day": archived.requests_per_day,
    }


def turns(figures: Figures) -> str:
    def cell(measured: Figures, name: str) -> str:
        counted = sound_turns(measured, name) or measured[name]
        role, rates = name.split(maxsplit=1)[0], sorted({each["due"] for each in counted})
        used = (1000 * for_a_request(measured, name, role, rate) for rate in rates)
        return "; ".join(map("{:,.0f} µs at {:,.0f}".format, used, rates))

    def unsound(measured: Figures) -> str:
        return str(sum(len(measured[it]) - len(sound_turns(measured, it)) for it in TURNS))

    def fullest(measured: Figures) -> str:
        return f"{max(it['machine'] for name in TURNS for it in measured[name]) / 1000:.1f}"

    rows = [[name, *(cell(each, name) for each in figures.values())] for name in TURNS]
    rows.append(["cores in use, in the fullest turn", *map(fullest, figures.values())])
    rows.append(["turns that were left out", *map(unsound, figures.values())])
    return text_table(("", *figures), rows)
