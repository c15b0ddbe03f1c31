"""Tries the object store before it is needed: from the control role, and from each storage node.

A node whose partitions are idle sends no requests, but no later time can be confirmed without it.
So while any table is archived, the supervisor has all nodes read from the store now and then. Once
one fails, all write to it in quick rounds. A node that keeps failing then reports that problem
(`problems.py`), and the planner gives its leaderships to nodes that pass.

That takes the same results in two rounds in a row. A peer's success then lies both before and after
a failure of the node, so neither the start nor the end of a common outage moves a leader.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress

import orjson

from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.object_store.bucket import (
    SAME_NAME_SECONDS,
    NoSuchObject,
    Objects,
    StoreFailed,
)
from stator_node.engine.tables.catalog import Catalog

PROBES = "probes/"
OVERWRITES = "the store ignores If-None-Match: use one that can create an object only if absent"
ROUND_SECONDS = 2.0
RESTING_ROUNDS = 15
ANSWER_SECONDS = 3.0
REQUEST_SECONDS = 20.0  # A request outlasts its round, so that the node notices a silent store.

Results = Mapping[str, bool]  # by node
Successors = dict[str, frozenset[str]]


async def try_each_request(archive: Objects, name: str) -> None:
    """Raise StoreFailed unless the store does all that the archive needs."""
    await archive.put(name, b"")
    await archive.get(name)
    await archive.listed(PROBES)
    await asyncio.sleep(SAME_NAME_SECONDS)
    overwrites = await archive.create(name, b"")
    await asyncio.sleep(SAME_NAME_SECONDS)
    await archive.delete([name])
    if overwrites:
        raise StoreFailed(OVERWRITES)


async def is_answered(archive: Objects, node_id: str, *, writes: bool) -> bool:
    """Send a storage node's probe. A read costs least, and leaves nothing behind."""
    try:
        async with asyncio.timeout(REQUEST_SECONDS):
            await (archive.put(PROBES + node_id, b"") if writes else archive.get(PROBES + "absent"))
    except NoSuchObject:
        return not writes
    except StoreFailed, TimeoutError:
        return False
    return True


def successors_by(earlier: Results, later: Results) -> Successors:
    """Return for each node that has failed both rounds those that have passed both, if any."""
    steady = {node_id: it for node_id, it in later.items() if earlier.get(node_id) == it}
    passed = frozenset(node_id for node_id, has_passed in steady.items() if has_passed)
    return dict.fromkeys(sorted(steady.keys() - passed), passed) if passed else {}


class NodeProbes:
    """The supervisor's rounds of probes. `tell` gets the result of each."""

    def __init__(
        self,
        view: ClusterView,
        catalog: Catalog,
        archive: Objects,
        tell: Callable[[Successors], None],
    ) -> None:
        self._view = view
        self._catalog = catalog
        self._archive = archive
        self._tell = tell

    async def run(self) -> None:
        while True:
            for _ in range(RESTING_ROUNDS):
                await periodic.tick(ROUND_SECONDS)
                if is_reported := any(node.lacks_store for node in self._view.fresh()):
                    break
            if is_reported or not all((await self._round(writes=False)).values()):
                await self._until_all_pass()

    async def _until_all_pass(self) -> None:
        earlier: Results = {}
        while not all((results := await self._round(writes=True)).values()):
            self._tell(successors_by(earlier, results))
            earlier = results
            await asyncio.sleep(ROUND_SECONDS)
        self._tell({})
        await asyncio.sleep(SAME_NAME_SECONDS)
        with suppress(StoreFailed):  # At most one empty object is left for each node.
            await self._archive.delete([PROBES + node_id for node_id in {**earlier, **results}])

    async def _round(self, *, writes: bool) -> Results:
        if not any(table.archive_timeline for table in self._catalog.tables.values()):
            return {}
        request = OperationCode.ARCHIVE_PROBE, orjson.dumps(writes), ANSWER_SECONDS
        nodes = [each.node_id for each in self._view.fresh()]
        answers = await asyncio.gather(*(self._view.ask(each, *request) for each in nodes))
        return dict(zip(nodes, map(bool, answers), strict=True))
