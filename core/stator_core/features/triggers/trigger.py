"""A trigger as the control role keeps it, and its `Definition` as partitions' leaders get it.

Their JSON is stored and on the wire, as version 1. Golden bytes in
tests/core/features/triggers/test_trigger.py pin it: add only members that have a default.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal

from stator_core.model.tables.table import TableTrigger

ENDLESS: Final = -1
TRIGGERS_OF_A_TABLE_MAX: Final = 100
TIMEOUT_SECONDS: Final = 30.0
CONCURRENCY: Final = 64

Json = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Settings:
    """Those of an event source mapping that say how records are sent. The defaults are Lambda's."""

    batch_size: int = 100
    batching_window_seconds: int = 0
    retries: int = ENDLESS
    record_age_seconds: int = ENDLESS
    bisects: bool = False
    tumbling_window_seconds: int = 0
    reports_failures: bool = False
    patterns: tuple[str, ...] = ()
    has_microseconds: bool = False  # in the records for Kinesis


@dataclass(frozen=True, slots=True)
class Trigger:
    """`function` is a name, or for Kinesis a stream's ARN.

    `shown` has members that the API only shows again. `owner` names a `Trigger` object, if one made
    it. `ended`: when its stream was found disabled, or its table gone.
    """

    feed: TableTrigger
    table_name: str
    table_id: str
    function: str
    modified: float
    settings: Settings = Settings()
    is_enabled: bool = True
    shown: Json = field(default_factory=dict)
    owner: str = ""
    ended: float | None = None

    @property
    def uuid(self) -> str:
        return self.feed.uuid


@dataclass(frozen=True, slots=True)
class Target:
    """Where the requests for a function go. `headers` may be secret.

    `concurrency`: so many requests at once go to the URL from each process.
    """

    url: str
    protocol: Literal["invoke", "cloudevents", "kinesis"] = "invoke"
    timeout_seconds: float = TIMEOUT_SECONDS
    headers: dict[str, str] = field(default_factory=dict, repr=False)
    concurrency: int = CONCURRENCY


@dataclass(frozen=True, slots=True)
class Definition:
    """`target` None: nothing is bound to the function. `dead_letters`: how their table is."""

    uuid: str
    function: str
    settings: Settings
    target: Target | None
    is_enabled: bool = True
    dead_letters: Literal["absent", "ready", "full"] = "absent"


def trigger_of(stored: Json) -> Trigger:
    feed, settings = TableTrigger(**stored["feed"]), _settings_of(stored["settings"])
    return replace(Trigger(**stored), feed=feed, settings=settings)


def definition_of(told: Json) -> Definition:
    target = told["target"] and Target(**told["target"])
    return replace(Definition(**told), settings=_settings_of(told["settings"]), target=target)


def _settings_of(stored: Json) -> Settings:
    return replace(Settings(**stored), patterns=tuple(stored["patterns"]))
