"""What a table remembers of changes that are over, because DynamoDB's answers depend on them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from stator_core.records import Record

LimitedSetting = Literal["class", "on-demand", "encryption", "protection"]


@dataclass(frozen=True, slots=True)
class LimitedChange(Record):
    """A change that `strict/change_limits.py` still counts."""

    setting: LimitedSetting
    at: float


@dataclass(frozen=True, slots=True)
class PolicyDeletion(Record):
    """The last deletion of the table's resource policy, or of that of the stream of this label."""

    stream_label: str | None
    revision: int


@dataclass(frozen=True, slots=True)
class InsightUpdate(Record):
    """The last update of the contributor insights of the table or index of this identifier."""

    identifier: int
    mode: str
    at: float
