"""Writes docs/performance.md, in which each benchmark replaces its own section."""

from __future__ import annotations

import os
import platform
import re
from collections.abc import Collection, Iterable
from datetime import UTC, datetime
from pathlib import Path

PAGE = Path(__file__).resolve().parents[1] / "docs" / "performance.md"
QUIET = 0.5  # a load average up to which the figures are the servers' own


class Section:
    """One benchmark's part of the page. Make it before the run: it notes the machine's load."""

    def __init__(self, title: str, command: str, load: float | None = None) -> None:
        load = os.getloadavg()[0] if load is None else load
        self.title = title
        self.origin = (
            f"`{command}`, {datetime.now(UTC):%Y-%m-%d}: {processor()}, {os.cpu_count()} cores, "
            f"Python {platform.python_version()}, load {load:.2f}"
            f"{' (busy)' if load > QUIET else ''}."
        )

    def write(self, lines: Iterable[str], page: Path = PAGE) -> None:
        """Replace this section of the page, or add it at the end. The rest stays as it is."""
        body = "\n".join(lines).strip()
        if re.search(r"^##? ", body, re.MULTILINE):
            raise ValueError("a heading within a section begins with ###")
        head = f"## {self.title}\n"
        parts = re.split(r"^(?=## )", page.read_text(encoding="utf-8"), flags=re.MULTILINE)
        place = next((n for n, part in enumerate(parts) if part.startswith(head)), len(parts))
        parts[place : place + 1] = [f"{head}\n{self.origin}\n\n{body}"]
        page.write_text("\n\n".join(part.rstrip() for part in parts) + "\n", encoding="utf-8")


def processor() -> str:
    cpuinfo = Path("/proc/cpuinfo")
    found = re.search(r"model name\s*: (.*)", cpuinfo.read_text()) if cpuinfo.exists() else None
    return found[1].strip() if found else platform.machine()


def row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |".replace("|  |", "| |")


def table(columns: Collection[str], rows: Iterable[Iterable[str]]) -> list[str]:
    return ["", row(*columns), row(*["---"] * len(columns)), *(row(*each) for each in rows), ""]


def cells_of(line: str) -> list[str]:
    return [cell.strip() for cell in line.split("|")[1:-1]]


def first_columns(lines: Iterable[str], count: int) -> list[str]:
    """The lines with their tables cut to so many columns: a run prints more than the page has."""
    return [row(*cells_of(line)[:count]) if line.startswith("|") else line for line in lines]
