"""What commands print for people and scripts.

Used by the entry points and by every process that says that it is ready. Invariant: printing never
stops a server, whatever the encoding of its output is and whether or not anybody reads it.
"""

from __future__ import annotations

import io
import logging
import os
import sys
from collections.abc import Sequence

log = logging.getLogger(__name__)

LOG_FORMAT = "%(asctime)s %(levelname)s %(name)s: %(message)s"


def escape_what_cannot_be_printed() -> None:
    """Have standard output write an escape for what its encoding lacks, as standard error does."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")


def announce(text: str) -> None:
    """Print a server's line now; into the log where standard output takes nothing."""
    try:
        print(text, flush=True)
    except OSError as error:
        log.warning("cannot print (%s): %s", error.strerror, text)
        # The text is still in the buffer, and would fail again at the end, as exit code 120.
        with open(os.devnull, "wb") as nowhere:
            os.dup2(nowhere.fileno(), sys.stdout.fileno())


def printable(line: str) -> str:
    """Return the line with an escape for each character that a terminal would not show."""
    return "".join(one if one.isprintable() else ascii(one)[1:-1] for one in line)


def host_and_port(host: str, port: int) -> str:
    """Format them as in a URL, with an IPv6 address in brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def duration(seconds: float) -> str:
    """Format a duration in its two largest units: 200 -> 3 min 20 s."""
    minutes, rest = divmod(round(seconds), 60)
    if minutes >= 60:
        return f"{minutes // 60} h {minutes % 60} min"
    return f"{minutes} min {rest} s" if minutes else f"{rest} s"


def aligned(rows: Sequence[Sequence[str]]) -> str:
    """Rows as lines whose columns stand under each other."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = (
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in rows
    )
    return "".join(f"{line}\n" for line in lines)


def table_text(head: str, rows: Sequence[Sequence[object]]) -> str:
    """Return the rows under the words of `head`, and an empty line. Without rows it is empty."""
    return aligned([head.split(), *([*map(str, row)] for row in rows)]) + "\n" if rows else ""


def counted(count: int, noun: str) -> str:
    """`1 item`, `1,200 items`."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def size(count: int) -> str:
    """Bytes as people say them: 1,536 -> 1.5 KB."""
    if count < 1024:
        return f"{count} B"
    scaled, units = count / 1024, ["KB", "MB", "GB", "TB", "PB", "EB"]
    while scaled >= 1024 and len(units) > 1:
        scaled /= 1024
        units.pop(0)
    return f"{scaled:.1f} {units[0]}"
