"""Reads a price file: the one that comes with Stator, or somebody's own."""

from __future__ import annotations

import os
import stat
from pathlib import Path
from typing import Final

from stator_core.features.capacity.cost import prices
from stator_core.features.capacity.cost.prices import BadPrices, Prices

SHIPPED: Final = Path(__file__).with_name("prices.toml")


class PricesRefused(Exception):
    """A price file is unusable. The message names it, and the line and cause if it was read."""


def read(path: Path | None) -> tuple[str, Prices]:
    """Return a price file's text and its prices. Raises PricesRefused."""
    path = path or SHIPPED
    try:
        if not stat.S_ISREG(os.stat(path).st_mode):  # A pipe would hold the server.
            raise PricesRefused(f"{path} is no file")
        with path.open("rb") as file:
            text = prices.text_of(file.read(prices.BYTES_MAX + 1))
        return text, prices.parse(text)
    except OSError as error:
        raise PricesRefused(f"{path} cannot be read: {error.strerror}") from None
    except BadPrices as error:
        raise PricesRefused(f"{path}, {error}") from None
