"""Answers `aws dax` in a control role, and stores its records.

In one process a cluster stands for the DAX port. With an operator it is a `Cache` object.
Invariant: a request is judged, stored and applied in one iteration of the loop.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.errors import InternalServerError
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.cache.clusters import (
    archived,
    cluster_operations,
    group_operations,
    members,
    objects,
)
from stator_core.features.cache.clusters.permissions import CACHE
from stator_core.features.cache.clusters.records import Draft
from stator_core.features.cache.clusters.site import Port, Site
from stator_core.features.cache.rules import DAX_PORT
from stator_core.json_types import Json
from stator_core.services import DAX
from stator_node.engine.storage.records import Records
from stator_node.interfaces import Caller, StorageFailed
from stator_node.pending import wait_until_set
from stator_node.roles.archived_records import ArchivedRecords, ByName
from stator_node.roles.control import ControlRole

if TYPE_CHECKING:
    from stator_node.features.cache.node import GatewayCache

logger = logging.getLogger(__name__)

KIND: Final = "cache-clusters"
NO_PORT: Final = f"No port opens unless it is asked for: start Stator with --dax-port {DAX_PORT}."
NO_OPERATOR: Final = (
    "This pool has no operator, so its caches are started by flags: run `stator gateway` with"
    " --dax-port and --cache-name."
)
_OPERATIONS: Final = cluster_operations.OPERATIONS | group_operations.OPERATIONS


class Clusters:
    def __init__(
        self, role: ControlRole, local: GatewayCache | None, *, has_operator: bool
    ) -> None:
        """Load the clusters. Raises StorageFailed.

        `local` is the cache of `stator local`, if that has a DAX port.
        """
        self._records = Records(role.store, KIND, role.life.storage_failed)
        self._clock, self._local = role.clock, local
        self._rules = None if local is None else local.rules
        self._changed = asyncio.Event()  # since the operator's last report
        self._offered: ByName | None = None
        self._site = Site(role.caller.region, role.caller.account, has_operator=has_operator)
        self._configure(self._draft())

    def answer(self, operation: str, body: Json, _: Caller) -> bytes:
        """Answer an operation of `aws dax`. Raises DynamoDBError.

        ARNs have the server's Region, because a cache authorizes its hits in that Region.
        """
        port = None if self._local is None else Port(*self._local.endpoint())
        site = replace(self._site, port=port)
        draft = self._draft()
        answer = _OPERATIONS[operation](draft, site, members.checked(operation, body))
        if not operation.startswith(("Describe", "List")):
            try:
                self._save(draft)
            except StorageFailed as error:
                raise InternalServerError("Internal server error") from error
        if operation == "RebootNode" and self._local is not None:
            self._local.clear()
        return orjson.dumps(answer)

    def follow(
        self,
        reports: Mapping[str, objects.Report],
        problems: Mapping[str, str],
        taken: frozenset[str],
        kept: Collection[str] = (),
    ) -> list[objects.Change]:
        """Take the operator's word; see `objects.follow`. Raises StorageFailed."""
        self._site, draft = replace(self._site, taken=taken, refusal=""), self._draft()
        changes = objects.follow(draft, self._site, reports, problems, kept)
        self._save(draft)
        self._changed.clear()
        return changes

    async def wait_for_changes(self, seconds: float) -> None:
        """Wait up to `seconds` for changes that the operator has not been given."""
        await wait_until_set(self._changed, seconds)

    def refuse(self, why: str) -> None:
        """Refuse new clusters with this reason, until an operator next reports."""
        self._site = replace(self._site, refusal=why)

    def resources(self, name: str) -> Iterator[Resource]:
        """Yield the cluster of this name, as policies see it."""
        if (cluster := self._draft().clusters.get(name)) is not None:
            yield Resource(cluster.arn, tuple(cluster.tags.items()))

    def offer(self) -> ByName:
        if self._offered is None:
            self._offered = archived.offered(self._draft())
        return self._offered

    def restore(self, records: ByName) -> None:
        """Restore archived records, and log those that are left out. Raises StorageFailed."""
        draft = self._draft()
        for why in archived.restore(draft, self._site, records):
            logger.error("not restored: %s", why)
        self._save(draft)

    def _save(self, draft: Draft) -> None:
        if changes := draft.changes():
            self._records.save(changes)
            self._offered = None
            self._changed.set()
            self._configure(draft)

    def _draft(self) -> Draft:
        return Draft(self._records, self._clock.now())

    def _configure(self, draft: Draft) -> None:
        if self._local is None:
            return
        rules = self._local.rules
        for cluster in draft.clusters.values():
            rules = replace(
                rules,
                name=cluster.name,
                item_ttl_seconds=cluster.spec.item_ttl_millis / 1_000,
                query_ttl_seconds=cluster.spec.query_ttl_millis / 1_000,
            )
        if rules != self._rules:
            self._rules = rules
            self._local.configure(rules)


def attach(role: ControlRole, local: GatewayCache | None, *, has_operator: bool) -> Clusters:
    """Add the operations of `aws dax` to a control role. This may configure `local` at once."""
    clusters = Clusters(role, local, has_operator=has_operator)
    role.operations |= {f"{DAX}:{name}": partial(clusters.answer, name) for name in _OPERATIONS}
    role.finders[CACHE] = clusters.resources
    role.archived[KIND] = ArchivedRecords(clusters.offer, clusters.restore, archived.counts)
    return clusters
