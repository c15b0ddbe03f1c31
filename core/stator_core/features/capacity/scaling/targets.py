"""A scalable target: the read or write units of a table or global index, its policy and actions.

A target is immutable, and is stored whole as JSON (`to_json`), so a schedule's firing
and its new bounds are one write. It names its table, and outlives it, as at AWS.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from xxhash import xxh3_128_hexdigest

from stator_core import records
from stator_core.features.capacity.scaling.schedules import Zones
from stator_core.json_types import Members
from stator_core.model.tables.table import Table, Throughput
from stator_core.records import Record

DIRECTIONS = ("read", "write")


@dataclass(frozen=True, slots=True)
class Given:
    """What the core cannot have by itself: the time, new UUIDs, and time zones."""

    now: float
    fresh: Callable[[], str]
    zones: Zones


@dataclass(frozen=True, slots=True, order=True)
class Key(Record):
    """Identifies a scalable target. `index` is empty for the table itself."""

    table: str
    index: str
    direction: str

    @property
    def resource_id(self) -> str:
        return f"table/{self.table}" + (f"/index/{self.index}" if self.index else "")

    @property
    def dimension(self) -> str:
        return f"dynamodb:{'index' if self.index else 'table'}:{self.units_member}"

    @property
    def text(self) -> str:
        return f"{self.resource_id} {self.dimension}"

    @property
    def units_member(self) -> str:
        return f"{self.direction.title()}CapacityUnits"

    @property
    def metric_type(self) -> str:
        return f"DynamoDB{self.direction.title()}CapacityUtilization"

    @property
    def usual_policy_name(self) -> str:
        return f"{self.metric_type}:{self.resource_id}"[:256]

    @property
    def spoken(self) -> str:
        return f"{self.direction}s of {f'index {self.index}' if self.index else 'the table'}"

    def members(self) -> Members:
        """Return the members by which requests and answers name the target."""
        return {
            "ServiceNamespace": "dynamodb",
            "ResourceId": self.resource_id,
            "ScalableDimension": self.dimension,
        }

    def throughput(self, table: Table | None) -> Throughput | None:
        """Return the throughput of the table or index, or None if there is nothing to scale."""
        if table is None or table.billing_mode != "PROVISIONED":
            return None
        if not self.index:
            return table.throughput
        index = table.index(self.index)
        return index.throughput if index and index in table.global_secondary_indexes else None

    def units(self, throughput: Throughput) -> int:
        is_read = self.direction == "read"
        return throughput.read_capacity_units if is_read else throughput.write_capacity_units


@dataclass(frozen=True, slots=True)
class Tracking(Record):
    """A target tracking policy. `percent` is of the units. None marks a member not given."""

    name: str
    percent: float
    in_cooldown: int | None = None
    out_cooldown: int | None = None
    never_in: bool | None = None


@dataclass(frozen=True, slots=True)
class Policy(Record):
    tracking: Tracking
    identifier: str
    created: float


@dataclass(frozen=True, slots=True)
class Plan(Record):
    """What a scheduled action is to do, and when."""

    name: str
    schedule: str
    zone: str | None = None
    minimum: int | None = None
    maximum: int | None = None
    start: float | None = None
    end: float | None = None


@dataclass(frozen=True, slots=True)
class Action(Record):
    """A scheduled action.

    A rate counts from `first`. `due` is the next firing, or None, as computed at the time
    `reckoned`.
    """

    plan: Plan
    created: float
    first: float
    due: float | None
    reckoned: float


@dataclass(frozen=True, slots=True)
class Change(Record):
    """The units to set, and why. Unless `by_policy`, the old units lie outside the bounds."""

    before: int
    units: int
    cause: str
    by_policy: bool
    started: float


@dataclass(frozen=True, slots=True)
class Target(Record):
    """A scalable target, with its bounds, policy and scheduled actions.

    `is_owed` says that its bounds were set, and the units have not been seen within them since.
    `scaled_in` and `scaled_out` are when the policy last scaled, for the cooldowns. `under_way` is
    stored before UpdateTable is asked. `wished` is what the `Table` object last said, if anything.
    """

    key: Key
    identifier: str  # a UUID
    region: str
    account: str
    created: float
    minimum: int
    maximum: int
    in_suspended: bool = False
    out_suspended: bool = False
    schedules_suspended: bool = False
    policy: Policy | None = None
    actions: tuple[Action, ...] = ()
    tags: tuple[tuple[str, str], ...] = ()
    is_owed: bool = True
    scaled_in: float | None = None
    scaled_out: float | None = None
    under_way: Change | None = None
    wished: Members | None = None

    def arn_of(self, service: str, resource: str) -> str:
        return f"arn:aws:{service}:{self.region}:{self.account}:{resource}"

    @property
    def tracking(self) -> Tracking | None:
        return self.policy.tracking if self.policy else None

    @property
    def arn(self) -> str:
        digits = self.identifier.replace("-", "")
        return self.arn_of("application-autoscaling", f"scalable-target/0d26{digits}")

    @property
    def policy_arn(self) -> str:
        assert self.policy is not None
        return self._child_arn("scalingPolicy", "policyName", self.policy.tracking.name)

    def action_arn(self, name: str) -> str:
        return self._child_arn("scheduledAction", "scheduledActionName", name)

    def alarm_name(self, kind: str) -> str:
        return f"TargetTracking-{self.key.resource_id}-{kind}-{self.policy_uuid(kind)}"

    def policy_uuid(self, of: str) -> str:
        """Return a UUID for `of` that stays the same as long as the policy exists."""
        assert self.policy is not None
        it = xxh3_128_hexdigest(f"{self.policy.identifier} {of}".encode())
        return f"{it[:8]}-{it[8:12]}-{it[12:16]}-{it[16:20]}-{it[20:]}"

    def action(self, name: str) -> Action | None:
        return next((each for each in self.actions if each.plan.name == name), None)

    def within(self, units: int) -> int:
        return max(self.minimum, min(self.maximum, units))

    def _child_arn(self, kind: str, label: str, name: str) -> str:
        resource = f"resource/dynamodb/{self.key.resource_id}"
        return self.arn_of("autoscaling", f"{kind}:{self.identifier}:{resource}:{label}/{name}")


@dataclass(frozen=True, slots=True)
class Activity(Record):
    """A scaling activity that has succeeded or failed."""

    key: Key
    identifier: str
    description: str
    cause: str
    started: float
    ended: float
    status: str
    message: str


def role_arn(account: str) -> str:
    return (
        f"arn:aws:iam::{account}:role/aws-service-role/dynamodb.application-autoscaling."
        "amazonaws.com/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable"
    )


def to_json(kept: Target | Activity) -> Members:
    return records.to_json(kept) | {"key": [kept.key.table, kept.key.index, kept.key.direction]}


def target_of(stored: Members) -> Target:
    return records.from_json(Target, _with_named_key(stored))


def activity_of(stored: Members) -> Activity:
    return records.from_json(Activity, _with_named_key(stored))


def _with_named_key(stored: Members) -> Members:
    return stored | {"key": records.to_json(Key(*stored["key"]))}
