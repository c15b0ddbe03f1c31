"""Parses a price file: TOML with a Region and the prices of both table classes, in dollars.

In: its bytes, in whatever way an editor has saved them. Out: `Prices`, or the line and the cause of
the first mistake. Every price of a table class must be there: filling gaps from another Region's
would mislead. Those of the archive and the extras have defaults.
"""

from __future__ import annotations

import difflib
import re
import tomllib
from collections.abc import Collection
from typing import Any, Final, NamedTuple

from stator_core import text_files

BYTES_MAX: Final = 65_536
PRICE_MAX: Final = 1_000_000
REGION_CHARACTERS_MAX: Final = 64
_PLACE = re.compile(r" \(at (?:line (\d+), column \d+|end of document)\)$")


class ClassPrices(NamedTuple):
    """A table class's prices: for a million request units, a unit's hour, a gigabyte's month."""

    million_read_request_units: float
    million_write_request_units: float
    million_replicated_write_request_units: float
    read_capacity_unit_hour: float
    write_capacity_unit_hour: float
    replicated_write_capacity_unit_hour: float
    storage_gb_month: float
    recovery_gb_month: float


class ArchivePrices(NamedTuple):
    """The prices of the object store that holds Stator's archive. The defaults are S3's."""

    million_requests: float = 5.0  # writes and lists
    million_reads: float = 0.4


class ExtraPrices(NamedTuple):
    """Prices for a gigabyte, in both table classes. The defaults are the built-in file's."""

    backup_gb_month: float = 0.10
    restore_gb: float = 0.15
    export_gb: float = 0.10
    import_gb: float = 0.15
    transfer_to_region_gb: float = 0.02
    transfer_out_gb: float = 0.09


class Prices(NamedTuple):
    region: str
    standard: ClassPrices
    standard_infrequent_access: ClassPrices
    archive: ArchivePrices = ArchivePrices()
    extras: ExtraPrices = ExtraPrices()


class BadPrices(ValueError):
    def __init__(self, line: int, cause: str) -> None:
        super().__init__(f"line {line}: {cause}")


def text_of(content: bytes) -> str:
    """Raises BadPrices."""
    if len(content) > BYTES_MAX:
        raise BadPrices(1, f"a price file has at most {BYTES_MAX:,} bytes")
    try:
        text = text_files.text_of(content)
    except text_files.NotText as error:
        raise BadPrices(error.line, error.cause) from None
    return text.replace("\N{NO-BREAK SPACE}", " ")  # as pasted from a page


def parse(text: str) -> Prices:
    """Parse a price file's text. Raises BadPrices."""
    lines = text.split("\n")
    try:
        found = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        place = _PLACE.search(str(error))
        line = int(place[1]) if place and place[1] else len(lines)
        example = 'write lines like `storage_gb_month = 0.25` or `region = "us-east-1"`'
        raise BadPrices(line, f"{_PLACE.sub('', str(error))}: {example}") from None
    except RecursionError, ValueError:
        raise BadPrices(1, "a value is too long, or nested too deeply") from None
    _check_names(found, Prices, lines, 1, "the file")
    region = found["region"]
    if not (isinstance(region, str) and region.isprintable()) or not (
        0 < len(region) <= REGION_CHARACTERS_MAX
    ):
        raise BadPrices(_line_of("region", lines, 1), 'region is a short name, like "us-east-1"')
    standard, infrequent = (
        ClassPrices(**_section(name, found[name], ClassPrices, lines))
        for name in ("standard", "standard_infrequent_access")
    )
    archive = _section("archive", found.get("archive", {}), ArchivePrices, lines)
    extras = _section("extras", found.get("extras", {}), ExtraPrices, lines)
    return Prices(region, standard, infrequent, ArchivePrices(**archive), ExtraPrices(**extras))


def _section(name: str, found: Any, kind: type[NamedTuple], lines: list[str]) -> dict[str, float]:
    head = _line_of(name, lines, 1)
    if not isinstance(found, dict):
        raise BadPrices(head, f"{name} is a section: write [{name}], and its prices below")
    _check_names(found, kind, lines, head, f"[{name}]")
    for key, price in found.items():
        if type(price) not in (int, float) or not 0 <= price <= PRICE_MAX:
            cause = f"{key} must be a number from 0 to {PRICE_MAX:,}, without quotes"
            raise BadPrices(_line_of(key, lines, head), cause)
    return {key: float(price) for key, price in found.items()}


def _check_names(
    found: Collection[str], kind: type[NamedTuple], lines: list[str], head: int, where: str
) -> None:
    known = kind._fields
    for name in found:
        if name not in known:
            near = difflib.get_close_matches(name[:100].lower(), known, 1)
            hint = f"did you mean {near[0]}?" if near else f"it takes {', '.join(known)}"
            raise BadPrices(_line_of(name, lines, head), f"{where} has no {name[:100]!r}: {hint}")
    required = (name for name in known if name not in kind._field_defaults)
    if missing := [name for name in required if name not in found]:
        raise BadPrices(head, f"{where} lacks {', '.join(missing)}")


def _line_of(name: str, lines: list[str], head: int) -> int:
    """Return the first line from `head` on that sets `name`. The TOML reader keeps no lines."""
    given = re.compile(rf"""(?<![\w-]){re.escape(name)}["']?\s*[=.\]]""")
    below = enumerate(lines[head - 1 :], head)
    return next((at for at, line in below if given.search(line.partition("#")[0])), head)
