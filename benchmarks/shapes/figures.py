"""A measured figure with its aim, and the file that keeps figures between runs."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Figure:
    what: str
    value: float
    aim: float | None  # None for a figure that only explains another
    unit: str = ""
    is_more_better: bool = False

    @property
    def is_missed(self) -> bool:
        if self.aim is None:
            return False
        return self.value < self.aim if self.is_more_better else self.value > self.aim

    def value_text(self) -> str:
        decimals = 0 if isinstance(self.value, int) or self.value >= 20 else 2
        return f"{self.value:,.{decimals}f} {self.unit}".strip()

    def aim_text(self) -> str:
        if self.aim is None:
            return ""
        return f"{'≥' if self.is_more_better else '≤'} {self.aim:,g} {self.unit}".strip()


def read(path: Path) -> dict[str, dict[str, Any]]:
    """The kept measurements by shape and setup. Each has a `commit` and its `figures`."""
    return json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def keep(path: Path, shape: str, setup: str, commit: str, figures: list[Figure]) -> None:
    """Replace the figures of one shape in one setup, and leave the file's others."""
    kept = read(path)
    members = [asdict(each) | {"value": round(each.value, 4)} for each in figures]
    kept.setdefault(shape, {})[setup] = {"commit": commit, "figures": members}
    lines = (f"{json.dumps(name)}: {json.dumps(setups)}" for name, setups in kept.items())
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
