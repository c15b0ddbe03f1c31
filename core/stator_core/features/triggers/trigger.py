"""A trigger as the control role keeps it, and its `Definition` as partitions' leaders get it.

They are stored and sent as records. A trigger has version 2, which golden bytes in
tests/core/features/triggers/test_trigger.py pin.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, Literal

from stator_core import records
from stator_core.converters import converted
from stator_core.json_types import Json
from stator_core.model.tables.table import TableTrigger
from stator_core.records import Record

VERSION: Final = 2
ENDLESS: Final = -1
TRIGGERS_OF_A_TABLE_MAX: Final = 100
TIMEOUT_SECONDS: Final = 30.0
TIMEOUT_SECONDS_MAX: Final = 900  # Lambda's
CONCURRENCY: Final = 64
CONCURRENCY_MAX: Final = 1000
MESSAGE_PROTOCOLS: Final = "sqs", "sns"  # They are the services in their targets' ARNs too.
NEEDS_NEW_IMAGES: Final = (
    "A search index needs the items: map a stream of NEW_IMAGE or NEW_AND_OLD_IMAGES"
)
HAS_NO_WINDOWS: Final = "A search index takes no tumbling window: set TumblingWindowInSeconds to 0"
# The names in a directory of credentials, in a Secret, and in the `headers` of a target with a
# scheme.
KEY_ID: Final = "AWS_ACCESS_KEY_ID"
SECRET: Final = "AWS_SECRET_ACCESS_KEY"
TOKEN: Final = "AWS_SESSION_TOKEN"
USER: Final = "username"
PASSWORD: Final = "password"
API_KEY: Final = "api_key"
CREDENTIALS: Final = KEY_ID, SECRET, TOKEN, USER, PASSWORD, API_KEY
AUTHORITY: Final = "ca.crt"  # the text of the certificates that are trusted for this target

Protocol = Literal["invoke", "cloudevents", "kinesis", "opensearch", "s3", "sns", "sqs"]


@dataclass(frozen=True, slots=True)
class Settings(Record):
    """A mapping's settings for how records are sent. The defaults are Lambda's."""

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
class Trigger(Record):
    """An event source mapping or Kinesis destination, as the control role stores it.

    `function` is a name, or for Kinesis a stream's ARN. `shown` has members of the request that the
    API shows again. `owner` names the `Trigger` object that made it, if any. `ended` is when its
    table was found gone, or its stream disabled unless it follows the feed.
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
    qualifier: str | None = None  # the function's version or alias
    tags: dict[str, str] = field(default_factory=dict)
    limit: int | None = None  # its object's MaximumConcurrency
    place: str = ""  # the `Target.place` that gets its object's existing items
    number: int = 0  # its place among its object's triggers: see `objects.py`
    team: str | None = None  # its object's namespace, if that is not the pool's
    # Its table has replaced another, so it is disabled while its object has the spec with this
    # digest. Empty: the next that the operator sends.
    paused_for: str | None = None

    @property
    def uuid(self) -> str:
        return self.feed.uuid


@dataclass(frozen=True, slots=True)
class Target(Record):
    """Where the requests for a function go. `headers` may be secret.

    `concurrency` bounds the requests at once to the URL from each process, and `limit` the calls at
    once from all processes together.
    """

    url: str
    protocol: Protocol = "invoke"
    timeout_seconds: float = TIMEOUT_SECONDS
    headers: dict[str, str] = field(default_factory=dict, repr=False)
    concurrency: int = CONCURRENCY
    limit: int | None = None

    @property
    def is_index(self) -> bool:
        """Whether it is a search index, which must never get an item's state after a newer one."""
        return self.protocol == "opensearch"

    @property
    def place(self) -> str:
        """Which index, prefix, queue or topic it is, whatever its options. Empty for the others."""
        if self.protocol in ("invoke", "cloudevents", "kinesis"):
            return ""
        return f"{self.protocol}:{self.url.partition('://')[2].partition('?')[0].rstrip('/')}"


@dataclass(frozen=True, slots=True)
class Definition(Record):
    """What a partition's leader needs to know to deliver for a trigger.

    `target` is None if nothing is bound to the function. `dead_letters` is the state of the
    table `dead_letter_table`. `function_arn` is the ARN by which the function is called, with its
    version or alias. `on_failure` is the queue or topic that is told of what is given up, if one is
    bound. `has_fed_index` says that its target is a search index that has taken records of this
    trigger before.
    """

    uuid: str
    function: str
    settings: Settings
    target: Target | None
    is_enabled: bool = True
    dead_letters: Literal["absent", "ready", "full"] = "absent"
    function_arn: str = ""
    on_failure: Target | None = None
    has_fed_index: bool = False
    dead_letter_table: str = ""

    @property
    def feeds_index(self) -> bool:
        return self.target is not None and self.target.is_index


def trigger_json(trigger: Trigger) -> Json:
    return {"version": VERSION} | records.to_json(trigger)


def trigger_of(stored: Json) -> Trigger:
    """Read what `trigger_json` wrote. Raises ValueError."""
    members = dict(converted("trigger", stored, stored.get("version", 1), VERSION))
    del members["version"]
    return records.from_json(Trigger, members)
