"""Formats what `run.py` measured: in full to print, and as a summary for docs/performance.md."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from load import Outcome
from performance_page import table
from stalls import Stall

OURS = "Stator"


@dataclass(frozen=True, slots=True)
class Cell:
    """One workload at one number of connections on one server."""

    workload: str
    connections: int
    server: str
    outcome: Outcome

    def line(self) -> str:
        out = self.outcome
        text = (
            f"{self.workload:<20}{self.connections:>3}  {self.server:<20}"
            f"{out.operations_per_second:>9,.0f}/s  p50 {out.percentile_ms(50):7.2f} ms"
            f"  p99 {out.percentile_ms(99):7.2f} ms"
        )
        return text + (f"  {out.errors} errors: {out.first_error!r}" if out.errors else "")


@dataclass
class Results:
    """Everything one run came to."""

    load_before: float = 0.0  # the machine's one-minute load average before anything was started
    starts: dict[str, tuple[float, int]] = field(default_factory=dict)
    cells: list[Cell] = field(default_factory=list)
    sizes: dict[int, Outcome] = field(default_factory=dict)
    stalls: dict[str, Stall] = field(default_factory=dict)

    def cell(self, workload: str, connections: int, server: str) -> Cell | None:
        for cell in self.cells:
            if (cell.workload, cell.connections, cell.server) == (workload, connections, server):
                return cell
        return None


def markdown(results: Results, servers: list[tuple[str, str]]) -> str:
    """All that was measured, and how many times faster or slower Stator is."""
    lines = [f"- **{name}**: {note}" for name, note in servers]
    lines += ["", "## Operations per second", ""]
    lines += ["`x` is Stator's figure divided by this one: above 1, Stator is faster.", ""]
    for workload in dict.fromkeys(cell.workload for cell in results.cells):
        lines += _workload(results, workload, [name for name, _ in servers])
    lines += _starts(results)
    if results.sizes:
        lines += _sizes(results)
    if results.stalls:
        lines += _stalls(results)
    return "\n".join(lines).rstrip() + "\n"


def summary(results: Results, servers: list[tuple[str, str]]) -> list[str]:
    """The page's section."""
    lines = [
        "10,000 items of 1 KB, signed requests, median of three rounds. The generator ends near",
        "60,000 a second. The mix is half GetItem, a quarter PutItem, and UpdateItem and Query.",
        "",
        *rates(results.cells, servers),
    ]
    starts = [
        (name, f"{seconds:.2f} s", f"{memory / 2**20:.0f} MiB")
        for name, (seconds, memory) in results.starts.items()
    ]
    lines += table(("server", "first answer", "idle memory"), starts)[1:]
    if results.sizes:
        sizes = (f"{it.operations_per_second:,.0f} at {n:,}" for n, it in results.sizes.items())
        lines.append(f"GetItems a second as the table grows: {', '.join(sizes)} items.")
    if results.stalls:
        longest = max(stall.milliseconds for stall in results.stalls.values())
        lines.append(f"The worst oversized or invalid body delays a GetItem by {longest:.0f} ms.")
    return lines


def rates(cells: list[Cell], servers: list[tuple[str, str]]) -> list[str]:
    """Each server's rates with the fewest and the most clients, and the first server's p99."""
    found = {(it.server, it.workload, it.connections): it.outcome for it in cells}
    workloads = list(dict.fromkeys(it.workload for it in cells))
    counts = min(it.connections for it in cells), max(it.connections for it in cells)

    def pairs(server: str, shown: Callable[[Outcome], str]) -> list[str]:
        return [" / ".join(shown(found[server, it, n]) for n in counts) for it in workloads]

    rows = [
        [f"{name} ({note})", *pairs(name, lambda it: f"{it.operations_per_second:,.0f}")]
        for name, note in servers
    ]
    first = servers[0][0]
    rows.insert(1, ["its p99 in ms", *pairs(first, lambda it: f"{it.percentile_ms(99):.2f}")])
    errors = sum(it.outcome.errors for it in cells)
    warning = f" **{errors} answers were errors.**" if errors else ""
    return [
        f"Operations a second with {counts[0]} / {counts[1]} clients:{warning}",
        *table(("", *workloads), rows),
    ]


def _workload(results: Results, workload: str, names: list[str]) -> list[str]:
    counts = sorted({cell.connections for cell in results.cells if cell.workload == workload})
    head = [f"{count} connection{'s' if count > 1 else ''}" for count in counts]
    lines = [f"### {workload}", "", "| server | " + " | ".join(head) + " |"]
    lines.append("| --- |" + " --- |" * len(counts))
    for name in names:
        texts = [_figure(results, workload, count, name) for count in counts]
        lines.append(f"| {name} | " + " | ".join(texts) + " |")
    return [*lines, ""]


def _figure(results: Results, workload: str, connections: int, server: str) -> str:
    cell = results.cell(workload, connections, server)
    if cell is None:
        return ""
    out = cell.outcome
    text = (
        f"{out.operations_per_second:,.0f}/s, p50 {out.percentile_ms(50):.2f} ms, "
        f"p99 {out.percentile_ms(99):.2f} ms"
    )
    ours = results.cell(workload, connections, OURS)
    if ours is not None and server != OURS:
        text += f", x {ours.outcome.operations_per_second / out.operations_per_second:.2f}"
    return text + (f" ({out.errors} errors)" if out.errors else "")


def _starts(results: Results) -> list[str]:
    lines = ["## Start and memory", "", "| server | first answer | idle memory |"]
    lines.append("| --- | --- | --- |")
    for name, (seconds, memory) in results.starts.items():
        lines.append(f"| {name} | {seconds:.2f} s | {memory / 2**20:.0f} MiB |")
    return [*lines, ""]


def _sizes(results: Results) -> list[str]:
    lines = ["## GetItem as a table grows (Stator, 16 connections, at rest)", ""]
    lines += ["| items | operations | p50 | p99 | p99 against the smallest |"]
    lines.append("| --- | --- | --- | --- | --- |")
    smallest = results.sizes[min(results.sizes)].percentile_ms(99)
    for size, out in results.sizes.items():
        p99 = out.percentile_ms(99)
        lines.append(
            f"| {size:,} | {out.operations_per_second:,.0f}/s | {out.percentile_ms(50):.2f} ms "
            f"| {p99:.2f} ms | {p99 / smallest:.2f} |"
        )
    return [*lines, ""]


def _stalls(results: Results) -> list[str]:
    lines = ["## One hostile body (Stator)", ""]
    lines += ["| body | answer | longest GetItem beside it |", "| --- | --- | --- |"]
    for name, stall in results.stalls.items():
        lines.append(f"| {name} | {stall.status} | {stall.milliseconds:.0f} ms |")
    return [*lines, ""]
