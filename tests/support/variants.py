"""Parameters of which CI always runs one, and the others only when it is thorough."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest


def thorough_but(kept: object, variants: Iterable[object]) -> list[Any]:
    """The variants as parameters, all but `kept` marked `thorough`."""
    every = list(variants)
    assert kept in every
    return [
        pytest.param(each, marks=() if each == kept else pytest.mark.thorough) for each in every
    ]
