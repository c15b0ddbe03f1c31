"""The operator API's handlers for tables: see `requests.py`.

In: requests of the operator. Out: JSON, or `Refused`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from stator_core.engine.scheduling import WorkClass
from stator_core.features.global_tables.membership import deletion
from stator_core.features.operator_api.specs import desired_table
from stator_core.features.operator_api.specs.holder import Claim, Origin, TableSpec
from stator_core.json_types import Members
from stator_core.model.tables.description import TableStatistics, description
from stator_core.model.tables.status import table_in
from stator_core.model.tables.table import Table
from stator_core.records import to_json
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import status as cluster_status
from stator_node.engine.supervisor.deleted_tables import keyless_tables, needed_parts
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.operator_api.change_requests import REFUSALS, ChangeRequests
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    check_members,
    malformed,
)
from stator_node.features.operator_api.pool_facts import is_all_seen, is_lacking
from stator_node.features.operator_api.table_specs import TableSpecs
from stator_node.interfaces import Clock
from stator_node.scheduler import running_scheduler

WAIT_SECONDS_MAX = 30
NOBODY = "nobody"
_PUT = {"uid": str, "generation": int, "table": dict, "claim": dict, "replaces": str}
_CLAIM = {
    "namespace": str,
    "name": str,
    "revision": int,
    "digest": str,
    "table_id": str,
    "origin": str,
    "deletes": int,
    "mirrored": dict,
}
_DELETE = {"uid": str, "table_id": str, "asked_at": int, "is_final": bool}
_REFUSAL = {"error": str, "message": str}


@dataclass(frozen=True, slots=True)
class OperatorTables:
    """Answers the operator about tables."""

    catalog: Catalog
    view: ClusterView
    supervisor: Supervisor
    shown: Callable[[Table], TableStatistics]
    wanted: TableSpecs
    asks: ChangeRequests
    clock: Clock
    last_check: Callable[[Table], tuple[float, str] | None] = lambda _: None
    owner: Callable[[str], str | None] = lambda _: None  # `Teams.owner`

    async def list_tables(self, request: OperatorRequest) -> Members:
        """List the tables that exist or have a spec, or only those that no object has named."""
        owner = request.query.get("owner", "")
        if owner not in ("", NOBODY) or set(request.query) - {"owner"}:
            raise malformed(f"the query is owner={NOBODY}, or there is none")
        names = {name for name, each in self.catalog.tables.items() if not each.is_witness}
        wanted = set(self.wanted.names())
        names = names - wanted if owner == NOBODY else names | wanted
        counts = self._partition_counts(None) if names else {}
        return {
            "tables": [self._entry(name, counts) for name in sorted(names)],
            "kept": sorted(
                {table.name for table in self.catalog.deleted.values() if table.is_kept}
            ),
            "witnesses": sorted(name for name, it in self.catalog.tables.items() if it.is_witness),
        }

    def unseen_kept(self) -> list[tuple[str, list[Members]]]:
        """Return the table's name and the partitions of each kept part that may not be whole.

        It lacks its key or a leader, so nobody repairs it, and `lacking` leaves it out.
        """
        keyless, now, unseen = keyless_tables(self.catalog), self.clock.now(), []
        for table in self.catalog.kept():
            for identifier in needed_parts(table):
                lines = cluster_status.partitions_with(self.view, now, (identifier,))
                if identifier in keyless or not is_all_seen(lines):
                    unseen.append((table.name, lines))
        return unseen

    async def get(self, request: OperatorRequest) -> Members:
        """Describe one table, which need not exist."""
        name = request.path[1]
        return self._entry(name, self._partition_counts(name))

    async def usage(self, request: OperatorRequest) -> Members:
        """Return what a team's quota counts of the tables that exist or have a spec.

        Those are the tables of `owner`, and those with `prefix` that it may yet take over.
        """
        if set(request.query) - {"prefix", "owner"}:
            raise malformed("the query may have prefix=PREFIX and owner=NAMESPACE")
        prefix, owner, tables = request.query.get("prefix", ""), request.query.get("owner"), {}
        for name in sorted({*self.catalog.tables, *self.wanted.names()}):
            recorded = None if owner is None else self.wanted.owner_of(name)
            if name.startswith(prefix) if recorded is None else recorded == owner:
                await running_scheduler().give_way(WorkClass.PAGES)
                if usage := self.wanted.usage(name):
                    tables[name] = usage
        return {"tables": tables}

    async def put(self, request: OperatorRequest) -> Members:
        """Store an object's spec."""
        required = frozenset({"uid", "generation", "table", "claim"})
        members = check_members(request.members, _PUT, required)
        spec = TableSpec(members["uid"], members["generation"], members["table"])
        self.wanted.put(request.path[1], spec, members.get("replaces"), _claim(members["claim"]))
        return await self.get(request)

    async def delete(self, request: OperatorRequest) -> Members:
        """Judge an object's wish to delete its table.

        `table_id` is of the table that the operator saw, and empty if it saw none. A
        request that was under way during an undeletion thus leaves the undeleted table alone.
        """
        members = check_members(request.members, _DELETE, frozenset(_DELETE))
        name, present = request.path[1], self.catalog.visible(request.path[1])
        if present is None or present.table_id == members["table_id"]:
            uid, asked_at, is_final = members["uid"], members["asked_at"], members["is_final"]
            self.wanted.delete(name, uid, asked_at, is_final=is_final)
        return await self.get(request)

    async def get_owner(self, request: OperatorRequest) -> Members:
        return {"owner": self.owner(request.path[1])}

    async def retain(self, request: OperatorRequest) -> Members:
        known = {"uid": str, "releases": bool}
        members = check_members(request.members, known, frozenset(known))
        self.wanted.retain(request.path[1], members["uid"], releases=members["releases"])
        return {}

    async def note_global_table(self, request: OperatorRequest) -> Members:
        check_members(request.members, {"global_table": str}, frozenset({"global_table"}))
        name, holders = request.path[1], self.wanted.holders
        if self.wanted.object_of(name) is not None:
            holders.save(name, replace(holders.get(name), **request.members))
        return {}

    async def list_change_requests(self, request: OperatorRequest) -> Members:
        """List the clients' requests that wait, and the objects whose tables have changed."""
        more = set(request.query) - {"wait"}
        text = request.query.get("wait", "0")
        if more or not (text.isascii() and text.isdecimal() and int(text) <= WAIT_SECONDS_MAX):
            raise malformed(f"the query is wait=SECONDS, at most {WAIT_SECONDS_MAX}")
        asks, followed = await self.asks.waiting(int(text))
        holders = (self.wanted.holders.get(name) for name in followed)
        return {
            "asks": [ask.members() for ask in asks],
            "outdated": [[holder.namespace, holder.name] for holder in holders if holder.name],
        }

    async def carry_out_change_request(self, request: OperatorRequest) -> Members:
        check_members(request.members, {})
        return {"is_carried_out": self.asks.carry_out(request.path[1])}

    async def end_change_request(self, request: OperatorRequest) -> Members:
        """Answer a client: with its result, or else with the error that the operator names."""
        if not request.members:
            self.asks.end(request.path[1])
            return {}
        members = check_members(request.members, _REFUSAL, frozenset(_REFUSAL))
        if members["error"] not in REFUSALS:
            raise malformed(f"error is none of {', '.join(sorted(REFUSALS))}")
        self.asks.end(request.path[1], REFUSALS[members["error"]](members["message"]))
        return {}

    def _entry(self, name: str, counts: dict[str, Members]) -> Members:
        table, wanted = self.catalog.visible(name), self.wanted.object_of(name)
        progress = self.wanted.progress(name)
        refused, scaling = progress.refused, self.wanted.scaling_of(name)
        check = None if table is None else self.last_check(table)
        mirror = self.wanted.mirror(name)
        why_kept = deletion.why_kept(table, 0.0) if table and wanted and wanted.deleting else None
        return {
            "name": name,
            "description": None if table is None else self._description(table),
            "table": None if table is None else desired_table.body_of(table),
            "object": None if wanted is None else _object_members(wanted),
            "holder": to_json(self.wanted.holders.get(name)),
            "owner": self.owner(name),
            "settled": progress.settled,
            "waiting": progress.waiting,
            "refused": None if refused is None else {"error": refused[0], "message": refused[1]},
            "partitions": counts.get(name, {"total": 0, "leaderless": 0, "lacking": 0}),
            **({"mirror": mirror} if mirror else {}),
            **({"why_kept": why_kept} if why_kept else {}),
            **({"over_quota": True} if table and table.is_over_quota else {}),
            **({"undeleted": True} if table and table.undeletions else {}),
            **({"replaces": table.replaces} if table and table.replaces else {}),
            **({"scaling": {"reason": scaling[0], "message": scaling[1]}} if scaling else {}),
            **({"check": {"ended_at": check[0], "result": check[1]}} if check else {}),
        }

    def _description(self, table: Table) -> Members:
        return description(table, self.shown(table), self.clock.now())

    def _partitions(self, name: str | None) -> list[Members]:
        """Return the partitions of one table and its indexes, or of all tables.

        The operator asks about every table each minute, so one table's are found without a look at
        all the others.
        """
        table = None if name is None else self.catalog.tables.get(name)
        if table is None:
            return cluster_status.partitions_of(self.view, self.clock.now(), name)
        identifiers = table.identifier, *(index.identifier for index in table.global_indexes)
        return cluster_status.partitions_with(self.view, self.clock.now(), identifiers)

    def _partition_counts(self, table: str | None) -> dict[str, Members]:
        """Count the partitions of one table or of each, and how many lack a leader or a replica.

        Those of its global indexes count too.
        """
        states = {node: state.name for node, state in self.supervisor.membership.states().items()}
        counts: dict[str, Members] = {}
        for line in self._partitions(table):
            name = table_in(line["table"])
            of_table = counts.setdefault(name, {"total": 0, "leaderless": 0, "lacking": 0})
            of_table["total"] += 1
            of_table["leaderless"] += line["leader"] is None
            of_table["lacking"] += is_lacking(line, states)
        return counts


def _claim(members: Members) -> Claim:
    check_members(members, _CLAIM, frozenset(_CLAIM))
    if members["origin"] not in list(Origin):
        raise malformed(f"origin is none of {', '.join(Origin)}")
    return replace(Claim(**members), origin=Origin(members["origin"]))


def _object_members(spec: TableSpec) -> Members:
    return {"uid": spec.uid, "generation": spec.generation, "deleting": spec.deleting}
