"""The tables of the pages on sizing and on the bill, from the measured figures."""

from __future__ import annotations

from functools import partial

from bill import archive, charges, traffic
from bill.charges import Charge, of_stator, total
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
from pages.performance_page import Figures, milliseconds, text_table, whole
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS_MAX

LOADS = {
    "the example": EXAMPLE,
    "a twentieth": EXAMPLE.times(0.05),
    "mostly reads": Load(1_000, 1_000, 50_000),
}
DYNAMODB = {"DynamoDB, provisioned": charges.provisioned, "DynamoDB, on demand": charges.on_demand}
TURNS = "storage writes", "storage reads", "storage mix", "gateway writes", "gateway reads"


def text(measured: Figures) -> str:
    return "\n\n".join((of_sizing(measured) | of_method(measured)).values())


def of_sizing(measured: Figures) -> dict[str, str]:
    return {"loads": loads(measured), "bill": bill(measured), "example": example(measured)}


def of_method(measured: Figures) -> dict[str, str]:
    rows = [[name, *_priced(charge)] for name, of in DYNAMODB.items() for charge in of(EXAMPLE)]
    return {
        "costs": costs(measured),
        "turns": turns(measured),
        "dynamodb": text_table(("billing", "line", "$ for each", "in a month", "$"), rows),
    }


def loads(measured: Figures) -> str:
    unscrubbed = measured | {"stored item": measured["stored item"] | {"scrub_microseconds": 0}}
    compressed = measured | {"traffic": measured["compressed traffic"]}

    def column(load: Load) -> dict[str, str]:
        pool, dollars = sized(measured, load), total(of_stator(measured, load))
        return {
            "GB of items": whole(load.gigabytes),
            "writes; reads a second": f"{whole(load.writes)}; {whole(load.reads)}",
            "partitions": whole(load.partitions),
            "storage pods; gateways": f"{pool.storage.pods}; {pool.gateways.pods}",
            "**Stator, $ a month**": f"**{whole(dollars)}**",
            "the hourly scrubs' part of that": whole(dollars - total(of_stator(unscrubbed, load))),
            "with an RPO of two seconds, not five": whole(total(of_stator(measured, load, 2))),
            "without a policy on keys or attributes": whole(total(of_stator(compressed, load))),
            **{name: whole(total(of(load))) for name, of in DYNAMODB.items()},
            "Stator over provisioned": f"{dollars / total(charges.provisioned(load)):.2f}",
        }

    columns = [column(each) for each in LOADS.values()]
    rows = [[name, *(each[name] for each in columns)] for name in columns[0]]
    return "\n\n".join([text_table(("", *LOADS), rows), break_even(measured, "the example's")])


def break_even(measured: Figures, whose: str) -> str:
    provisioned, on_demand = (below(charges.break_even(measured, of)) for of in DYNAMODB.values())
    return (
        f"In {whose} proportions, provisioned DynamoDB is cheaper {provisioned}.\n"
        f"On demand it is cheaper {on_demand}."
    )


def below(load: Load | None) -> str:
    if load is None:
        return "even at the example's size"
    return "below about {} GB, {} writes and {} reads a second".format(*map(whole, load))


def bill(measured: Figures) -> str:
    return _bill(of_stator(measured, EXAMPLE))


def of_small_pool(measured: Figures) -> dict[str, str]:
    provisioned, on_demand = (total(of(charges.SMALL_LOAD)) for of in DYNAMODB.values())
    return {
        "price": f"{_bill(charges.of_small_pool(measured))}\n\nDynamoDB takes ${provisioned} "
        f"for this load with provisioned units, and ${on_demand} on demand."
    }


def _bill(lines: list[Charge]) -> str:
    rows = [*map(_priced, lines), ["**a month**", "", "", f"**{whole(total(lines))}**"]]
    return text_table(("", "$ for each", "in a month", "$"), rows)


def _priced(charge: Charge) -> list[str]:
    amount = f"{whole(charge.amount)} {charge.unit}"
    return [charge.what, f"{charge.price:g}", amount, whole(charge.dollars)]


def example(measured: Figures) -> str:
    pool = sized(measured, EXAMPLE)

    def row(name: str, tier: Tier, size: str) -> list[str]:
        return [
            f"{tier.pods} {name}",
            size,
            f"{whole(tier.writes)} \N{MULTIPLICATION SIGN} {tier.write_milliseconds:.2f} ms",
            f"{whole(tier.reads)} \N{MULTIPLICATION SIGN} {tier.read_milliseconds:.2f} ms",
            f"{whole(tier.scrub_milliseconds)} ms",
            f"{whole(tier.archive_milliseconds)} ms",
            f"{whole(tier.rest_milliseconds)} ms",
            f"{whole(tier.milliseconds)} ms",
        ]

    rows = [
        row("storage pods", pool.storage, f"1 core, {charges.volume_gigabytes(measured, pool)} GB"),
        row("gateways", pool.gateways, "1 core"),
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


def costs(measured: Figures) -> str:
    rows = [[name, whole(figure)] for name, figure in _costs(measured).items()]
    return text_table(("", "in the example"), rows)


def _costs(measured: Figures) -> dict[str, float]:
    _, storage, gateways = pool = sized(measured, EXAMPLE)
    write, read = request_milliseconds(pool)
    sent = traffic.of_pool(measured["traffic"], pool)
    compressed = measured["compressed traffic"]
    archived = archive.of_pool(measured, pool, INTERVAL_SECONDS_MAX)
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
        "the same without a policy on keys": traffic.of_pool(compressed, pool).writes
        / EXAMPLE.writes
        + periodic,
        "and then with random items": traffic.for_a_request(compressed, "random") + periodic,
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


def turns(measured: Figures) -> str:
    def cell(name: str) -> str:
        counted = sound_turns(measured, name) or measured[name]
        role, rates = name.split(maxsplit=1)[0], sorted({each["due"] for each in counted})
        used = (1000 * for_a_request(measured, name, role, rate) for rate in rates)
        return "; ".join(map("{:,.0f} µs at {:,.0f}".format, used, rates))

    fullest = max(turn["machine"] for name in TURNS for turn in measured[name])
    unsound = sum(len(measured[name]) - len(sound_turns(measured, name)) for name in TURNS)
    rows = [[name, cell(name)] for name in TURNS]
    rows.append(["cores in use, in the fullest turn", f"{fullest / 1000:.1f}"])
    rows.append(["turns that were left out", str(unsound)])
    return text_table(("", "measured"), rows)
