"""What `aws dax` stores: clusters, parameter groups, subnet groups and events, as JSON by key.

    cluster/NAME, parameters/NAME, subnets/NAME, event/NUMBER

The members of these classes are a stored format.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from stator_core.features.cache.rules import TTL_SECONDS
from stator_core.json_types import Json
from stator_core.records import Record, from_json, to_json

CLUSTER, PARAMETER_GROUP, SUBNET_GROUP = "CLUSTER", "PARAMETER_GROUP", "SUBNET_GROUP"
DEFAULT_PARAMETERS: Final = "default.dax1.0"
DEFAULT_SUBNETS: Final = "default"
TTL_MILLIS: Final = int(TTL_SECONDS * 1_000)
EVENTS_MAX: Final = 1_000
EVENT_SECONDS_MAX: Final = 14 * 86_400


@dataclass(frozen=True, slots=True)
class Spec(Record):
    """The settings that a cluster shares with its `Cache` object."""

    nodes: int
    memory_bytes: int
    item_ttl_millis: int
    query_ttl_millis: int
    is_tls: bool


@dataclass(frozen=True, slots=True)
class Node(Record):
    """A node of a cluster. `host` is empty while its pod has no address, and in one process."""

    node_id: str
    created: float
    zone: str
    host: str = ""
    is_ready: bool = True


@dataclass(frozen=True, slots=True)
class Cluster(Record):
    """A stored DAX cluster. `settings` are request members that are only kept and shown.

    Each change that the operator must write has the next `revision`. Until the object says that it
    has it, `unwritten` names the members of `spec` that the object lacks.
    """

    name: str
    arn: str
    cluster_id: str
    spec: Spec
    parameter_group: str = DEFAULT_PARAMETERS
    subnet_group: str = DEFAULT_SUBNETS
    settings: Json = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)
    revision: int = 0
    written: int = 0  # the revision that its object has
    unwritten: list[str] = field(default_factory=list)
    removing: list[str] = field(default_factory=list)  # nodes, until they are gone
    rebooting: list[str] = field(default_factory=list)  # likewise
    is_deleting: bool = False
    is_declared: bool = False  # somebody wrote its object
    # The others are what its object has said last.
    uid: str = ""
    host: str = ""
    nodes: list[Node] = field(default_factory=list)
    is_ready: bool = False
    was_ready: bool = False
    problem: str = ""

    @property
    def status(self) -> str:
        if self.is_deleting:
            return "deleting"
        if not self.was_ready:
            return "creating"
        is_changing = self.written < self.revision or self.removing or self.rebooting
        return "available" if self.is_ready and not is_changing else "modifying"


@dataclass(frozen=True, slots=True)
class ParameterGroup(Record):
    name: str
    description: str = ""
    values: dict[str, int] = field(default_factory=dict)  # those that were set, by AWS's name


@dataclass(frozen=True, slots=True)
class SubnetGroup(Record):
    name: str
    description: str = ""
    subnets: list[str] = field(default_factory=list)


_PREFIXES: Final = {Cluster: "cluster", ParameterGroup: "parameters", SubnetGroup: "subnets"}
_EVENT: Final = "event"


class Draft:
    """The records as one request sees them. Change its dictionaries, then store `changes`."""

    def __init__(self, stored: Mapping[str, Json], now: float) -> None:
        self.now = now
        self._stored = stored
        self.clusters = {
            name: from_json(Cluster, it) for name, it in self._of(_PREFIXES[Cluster]).items()
        }
        self.parameter_groups = {
            name: from_json(ParameterGroup, it)
            for name, it in self._of(_PREFIXES[ParameterGroup]).items()
        }
        self.subnet_groups = {
            name: from_json(SubnetGroup, it)
            for name, it in self._of(_PREFIXES[SubnetGroup]).items()
        }
        self.events = {
            number: it
            for number, it in sorted(self._of(_EVENT).items())
            if it["Date"] >= now - EVENT_SECONDS_MAX
        }

    def note(self, source_type: str, name: str, message: str) -> None:
        """Add an event."""
        number = int(max((*self._of(_EVENT), *self.events), default="0")) + 1
        event = {"SourceName": name, "SourceType": source_type, "Message": message}
        self.events[f"{number:012}"] = event | {"Date": self.now}
        if len(self.events) > EVENTS_MAX:
            del self.events[min(self.events)]

    def changes(self) -> dict[str, Json | None]:
        """Return the records that have changed, by key. None removes a record."""
        things: tuple[Cluster | ParameterGroup | SubnetGroup, ...] = (
            *self.clusters.values(),
            *self.parameter_groups.values(),
            *self.subnet_groups.values(),
        )
        wanted = {f"{_PREFIXES[type(it)]}/{it.name}": to_json(it) for it in things}
        wanted |= {f"{_EVENT}/{number}": it for number, it in self.events.items()}
        keys = sorted(wanted.keys() | self._stored.keys())
        return {key: wanted.get(key) for key in keys if wanted.get(key) != self._stored.get(key)}

    def _of(self, prefix: str) -> dict[str, Json]:
        own = (key for key in self._stored if key.startswith(f"{prefix}/"))
        return {key.partition("/")[2]: self._stored[key] for key in own}
