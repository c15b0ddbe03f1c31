"""Decides which namespace may manage a table of a shared pool. Pure.

That is the table's recorded owner. A name without one is for the team whose prefix it has, and
otherwise for the pool's namespace. The schema keeps prefixes from overlapping.

A pool lists its teams' namespaces, because a selector would need the right to read them all. The
prefix is never added silently, or ARNs and stream records would show another name than the spec.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from stator_core.features.triggers import dead_letters
from stator_core.model.tables.status import SCRATCH
from stator_operator.kubernetes.kinds import Object, PoolName

# The reasons of `Shares.check`. A deleted object that gets one goes, and leaves its data behind.
NO_ACCESS = ("NamespaceNotAllowed", "PrefixMismatch", "NameInUse")
# This annotation of a StoragePool lists the tables that another namespace's Table may take over.
RELEASED_ANNOTATION = "stator.dev/released-tables"


class NotAllowed(Exception):
    """The pool does not let a namespace do this. `reason` is that of a condition."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message


@dataclass(frozen=True, slots=True)
class Team:
    """A namespace that shares a pool. `spec` is its entry in the `spec.teams` of `pool`."""

    pool: PoolName
    spec: Object

    @property
    def namespace(self) -> str:
        return str(self.spec["namespace"])

    @property
    def prefix(self) -> str:
        return str(self.spec["tablePrefix"])

    def setting(self, name: str) -> str:
        """Name one of its fields for a message."""
        return f"{name} of {self.namespace} in spec.teams of StoragePool {'/'.join(self.pool)}"

    def check_key(self, key: str | None) -> None:
        """Raise NotAllowed unless the team may name this KMS key.

        The pool uses a key with its own rights.
        """
        if key is not None and key not in self.spec.get("allowedKmsKeys", ()):
            text = f"name no KMS key, or have {key} added to {self.setting('allowedKmsKeys')}"
            raise NotAllowed("KeyNotAllowed", text)

    def check_regions(self, regions: Iterable[Object]) -> None:
        """Raise NotAllowed unless the team may list these Regions at these endpoints.

        A Region's endpoint applies to all tables of the pool.
        """
        allowed = {it["name"]: it["endpoint"] for it in self.spec.get("allowedRegions", ())}
        for region in regions:
            name, endpoint = region["name"], region["endpoint"]
            if name not in allowed:
                text = f"have {name} at {endpoint} added to {self.setting('allowedRegions')}"
                raise NotAllowed("RegionNotAllowed", text)
            if endpoint != allowed[name]:
                text = f"set the endpoint of {name} in spec.regions to {allowed[name]}"
                raise NotAllowed("RegionNotAllowed", f"{text}, which the pool allows")


@dataclass(frozen=True, slots=True)
class Shares:
    """The division of a pool's table names among namespaces. `teams` are by namespace.

    `owners` has the namespace that the pool has recorded for the tables that it was asked about.
    """

    pool: PoolName
    teams: Mapping[str, Team]
    owners: Mapping[str, str] = field(default_factory=dict)
    released: frozenset[str] = frozenset()  # each is NAMESPACE or NAMESPACE/TABLE

    def team(self, namespace: str) -> Team | None:
        """Return a namespace's team, or None for the pool's own namespace. Raises NotAllowed."""
        if namespace != self.pool[0] and namespace not in self.teams:
            raise NotAllowed(
                "NamespaceNotAllowed",
                f"StoragePool {'/'.join(self.pool)} does not allow namespace {namespace}: have it"
                " added to the pool's spec.teams. Existing tables and backups are kept",
            )
        return self.teams.get(namespace)

    def owner(self, table_name: str) -> str:
        """Return the namespace that a name belongs to. Dead letters go with their table."""
        if table_name in self.owners:
            return self.owners[table_name]
        if table_name.endswith(dead_letters.SUFFIX):
            return self.owner(dead_letters.source_name(table_name))
        for team in self.teams.values():
            if table_name.startswith(team.prefix) and not table_name.startswith(SCRATCH):
                return team.namespace
        return self.pool[0]

    def check(self, namespace: str, table_name: str) -> None:
        """Raise NotAllowed unless this namespace may manage a table of this name."""
        team, owner = self.team(namespace), self.owner(table_name)
        if self.owners.get(table_name) == namespace:
            return
        if team is not None and not table_name.startswith(team.prefix):
            raise NotAllowed(
                "PrefixMismatch",
                f"the table name {table_name} does not begin with {team.prefix!r}, which is the"
                f" {team.setting('tablePrefix')}: use a name that does",
            )
        if owner != namespace:
            remedy = "use another name"
            if table_name in self.owners:
                remedy += (
                    ", or have its Table there deleted with the deletionPolicy Retain. If that"
                    " Table is gone, have it applied again, or have the pool annotated"
                    f" {RELEASED_ANNOTATION}={owner}/{table_name}"
                )
            text = f"in this pool, the table name {table_name} belongs to namespace {owner}"
            raise NotAllowed("NameInUse", f"{text}: {remedy}")

    def check_remains(self, namespace: str, table_name: str) -> None:
        """Raise NotAllowed unless it may ask for the backups and triggers of this name.

        Those outlive their table and its prefix, and the supervisor finds only the team's own.
        """
        self.team(namespace)
        if table_name in self.owners:  # The pool may have made a team's table its audit's.
            self.check(namespace, table_name)

    def is_released(self, namespace: str, table_name: str) -> bool:
        return not self.released.isdisjoint((namespace, f"{namespace}/{table_name}"))


def shares_of(pool: Object) -> Shares:
    """Return what a StoragePool's spec says. `Sharing.shares` adds a table's owner."""
    spec, name = pool["spec"], (pool["metadata"]["namespace"], pool["metadata"]["name"])
    teams = {each["namespace"]: Team(name, each) for each in spec.get("teams", ())}
    teams.pop(name[0], None)
    audit = spec.get("audit", {}).get("table")
    listed = pool["metadata"].get("annotations", {}).get(RELEASED_ANNOTATION, "")
    released = frozenset(listed.replace(",", " ").split())
    return Shares(name, teams, {audit: name[0]} if audit else {}, released)
