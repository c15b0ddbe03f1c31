"""A measured figure with its aim."""

from __future__ import annotations

from dataclasses import dataclass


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
