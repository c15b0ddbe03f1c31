"""What clients and the operator have asked and seen. The judge compares the product with it.

Times are true seconds since the run began. The value of an absent item is the empty string.
"""

import asyncio
from collections import defaultdict
from dataclasses import dataclass, field
from math import inf
from typing import Any, NamedTuple

from simulation.product.client import Refused
from simulation.product.items import HOT, TWINS, Schema

CLOCK_SECONDS = 1.2  # by which a pool's time may be wrong, as clocks within a second agree


@dataclass(eq=False)
class Write:
    """`ended` is infinite unless it was acknowledged. One that was surely not done is removed."""

    value: str
    region: Any
    began: float
    ended: float = inf
    expires_at: float | None = None
    found_an_item: bool = False
    may_be_lost: bool = False  # with its Region, before it was replicated
    body: str = field(default="", repr=False)  # the recipe of the item's other attributes
    has_lock: bool = field(default=False, repr=False)  # which may outlast the answer

    def replaces(self, other):
        """Whether it surely wins against the other, wherever both have arrived."""
        if self.region is other.region or other.region is None:
            return self.began > other.ended
        has_effect = bool(self.value) or self.found_an_item
        return has_effect and self.began > other.ended + CLOCK_SECONDS


class Sighting(NamedTuple):
    """`what` has shown these values by key. Each was current at some time of the period."""

    what: str
    copy: Any
    values: dict[str, str]
    since: float
    until: float


class Denial(NamedTuple):
    """The access key of a user who is denied, and the gateways that must enforce that by now."""

    key: Any
    gateways: set[Any]
    requests: list[tuple[str, dict]]  # that are denied; the first changes nothing if it is served
    made_at: float


@dataclass
class Period:
    began: float
    ended: float = inf


@dataclass
class Expiring:
    """A period in which time to live may have been on, with this attribute.

    It was switched on in `region`, surely by `answered`, and off in the Region `ended_in`.
    """

    attribute: str
    began: float
    ended: float = inf
    ended_in: Any = None
    region: Any = None
    answered: float = -inf


@dataclass
class Fault(Period):
    """`victims` are the processes that it has hit."""

    victims: list[Any] = field(default_factory=list)
    table: str = ""  # if it reaches only one


@dataclass(eq=False)
class Recovery:
    """From the loss of a quorum until the result is accepted. `pool` is the one that was hit.

    `whole_until`: the survivors surely have all that was acknowledged before. `settings` has each
    copy as it was when they began to miss changes.
    """

    pool: Any
    whole_until: float
    settings: dict[Any, Any]
    is_of_one_instant: bool = False  # All survivors are on one node, which had all until then.
    lost: list[Any] = field(default_factory=list)  # nodes
    lost_at: float = inf
    sealed_at: float = inf
    ended: float = inf
    listed: set[str] = field(default_factory=set)  # the names of the tables that its plans replace
    silenced: dict[str, float] = field(
        default_factory=dict
    )  # triggers and destinations, since when


class Trigger(NamedTuple):
    uuid: str
    position: str
    created_at: float


@dataclass
class Stream:
    """It surely has the writes of `period`."""

    arn: str
    view: str
    period: Period
    triggers: list[Trigger] = field(default_factory=list)


@dataclass(eq=False)
class Copy:
    """A table in one Region. A replica was asked for at `asked_at`, in the Region `source`."""

    table: Any
    region: Any
    source: Any = None
    asked_at: float = -inf
    serves: bool = False
    opened_at: float = inf  # to clients
    is_lost: bool = False  # or given up, or replaced by a recovery
    is_leaving: bool = False
    is_returning: bool = False  # from the request to undelete or recover it, until it is ACTIVE
    recovered: tuple[Copy, float] | None = None  # from which copy, and when that was sealed
    arn: str = ""
    table_id: str = ""
    streams: dict[str, Stream] = field(default_factory=dict)
    destination: Stream | None = None  # in Kinesis
    has_recovery: bool = False
    recovery_switches: int = 0
    restorable_until: float = -inf  # the latest that was shown, in epoch seconds
    export: tuple[float, list] | None = None  # the time and the items of the last full export
    denial: Denial | None = None
    stream_denials: dict[str, Denial] = field(default_factory=dict)  # by ARN
    deleted_at: float = inf
    gone_at: float = inf
    described: dict = field(default_factory=dict)  # as it was last seen

    def __repr__(self):
        return f"{self.table.name} in {self.region}"

    @property
    def is_hit(self):
        """Whether a disaster has taken it, or its whole Region."""
        return self.is_lost or self.region.is_lost

    def call(self, operation, about=None, **body):
        """It is refused as soon as this copy is lost, or the other one that it is `about`."""

        def check():
            is_interrupted = asyncio.current_task().cancelling()  # A refusal would hide that.
            if (self.is_lost or (about and about.is_lost)) and not is_interrupted:
                raise Refused(f"a replica of {self.table.name} is lost")
            if self.table.successor and not is_interrupted:
                raise Refused(f"the name {self.table.name} is another table's")

        check()
        client = self.region.run.client
        return client.call(self.region, operation, check=check, TableName=self.table.name, **body)

    def part_from_source(self):
        """Its fill has ended early, so it may lack the source's items and later settings."""
        if self.source:
            self.table.doubt_switches_of(self.source)
        self.source = None

    def scan(self, **body):
        return self.region.run.client.items(self.region, "Scan", TableName=self.table.name, **body)

    async def expires_by(self):
        """Return the attribute of its time to live, or None if that is off."""
        return (await self.call("DescribeTimeToLive"))["TimeToLiveDescription"].get("AttributeName")

    async def describe(self):
        self.described = (await self.call("DescribeTable"))["Table"]
        return self.described


def indexes_of(described):
    kinds = "GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes"
    return {each["IndexName"] for kind in kinds for each in described.get(kind, ())}


@dataclass(eq=False)
class Kept:
    """A deleted table, with the indexes, open streams and recovery that it had just before.

    `undeletion` and `purge` last from the first such request until its answer.
    """

    copy: Copy
    deletion: Period
    indexes: set[str]
    streams: list[str]
    has_recovery: bool
    is_taken: bool = False  # by a step
    may_lack_partitions: bool = False  # Its job ended while pods were silent.
    purge: Period | None = None
    undeletion: Period | None = None
    target: str = ""  # the name under which it is undeleted
    became: Copy | None = None

    @classmethod
    def of(cls, copy):
        """Call it before the deletion is asked for."""
        streams = [arn for arn, each in copy.streams.items() if each.period.ended == inf]
        period = Period(copy.region.run.now)
        return cls(copy, period, indexes_of(copy.described), streams, copy.has_recovery)

    def note_gone(self):
        run = self.copy.region.run
        self.deletion.ended = min(run.now, self.copy.gone_at)
        if not self.copy.is_lost:  # Otherwise nobody has seen it go.
            run.kept.append(self)


@dataclass(eq=False, repr=False)
class Table:
    """Hot keys are used only at `home`, or anywhere if it is strong, so they have one history.

    `home` is None once that Region has been given up. `successor` has taken its name.
    """

    name: str
    schema: Schema
    home: Any
    cold: list[str]
    is_strong: bool = False
    has_whole_twins: bool = True  # A restored replica may begin with half of a transaction.
    copies: list[Copy] = field(default_factory=list)
    deleted: list[Copy] = field(default_factory=list)
    writes: dict[str, list[Write]] = field(default_factory=lambda: defaultdict(list))
    sightings: list[Sighting] = field(default_factory=list)
    expiring: list[Expiring] = field(default_factory=list)
    dropped_indexes: set[str] = field(default_factory=set)  # whose deletion was ever asked for
    # By setting. Two changes of one setting do not overlap, or nobody would know which holds.
    changing: dict[str, asyncio.Lock] = field(default_factory=lambda: defaultdict(asyncio.Lock))
    successor: Any = None
    former: list[Any] = field(default_factory=list)  # the tables that had its name
    # The requests to its name that are under way or unanswered, so that they may still arrive.
    unsettled: list[Any] = field(default_factory=list)

    def succeeded_in(self, region):
        """Return the name's next table. It has the same keys, so late requests fit it too."""
        lineage = {"former": [*self.former, self], "unsettled": self.unsettled}
        self.successor = Table(self.name, self.schema, region, self.cold, **lineage)
        region.run.tables.append(self.successor)
        for request in dict.fromkeys(self.unsettled):
            request.may_reach(self.successor)
        return self.successor

    @property
    def keys(self):
        return [*HOT, *TWINS, *self.cold]

    def doubt_switches_of(self, region):
        """The others may not have heard that this Region has switched time to live off."""
        for each in self.expiring:
            if each.ended_in is region:
                each.ended = inf

    def saw_all(self, what, copy, items, since, until):
        """Note all items of a scan, a restore or an export, and return their values by key."""
        found = dict(self.schema.read(each)[:2] for each in items)
        assert len(found) == len(items), f"{what} of {copy} has an item twice"
        values = dict.fromkeys(self.keys, "") | found
        self.sightings.append(Sighting(what, copy, values, since, until))
        return values
