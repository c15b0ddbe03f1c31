"""Recognizes what is under way inside a process, so that a step can be aimed at it."""

import asyncio

from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_node.interfaces import StorageLocked


def holds(process, prefix):
    found = process.store and process.store.cursor("transactions", prefix, prefix + b"\xff")
    return bool(found and found.take(1))


def _of_replica(is_so):
    return lambda process: any(it.state and is_so(it) for it in process.replicas)


def _is_filling(replica):
    """A deleted table keeps the idle cursors of a deleted trigger until its stream has expired."""
    state = replica.state
    return not state.is_of_deleted and any(each.filled is not None for each in state.cursors)


PROBES = {
    "snapshot": _of_replica(lambda it: it.rebuilding),
    "move": _of_replica(lambda it: it.state.descriptor.learners or it.state.descriptor.joint),
    "split": _of_replica(lambda it: it.is_closed and it.state.frozen_for is None),
    "merge": _of_replica(lambda it: it.state.frozen_for is not None or it.has_proposed_merge),
    "description": _of_replica(lambda it: it.awaits_description),
    "election": _of_replica(lambda it: it.raft.leads and not it.may_propose),
    "backfill": _of_replica(_is_filling),
    "files": lambda process: bool(process.staging and process.staging.places),
    "prepare": lambda process: holds(process, LOCK),
    "commit": lambda process: holds(process, DECISION),
}
# The others are announced: "restart" by the keeper, "fill" by the step that sees one begin,
# "upload" and "delivery" by what they reach, "record" by the disk of a control role, and "fault" by
# the run. Steps also announce that a strong table is "joining", or a replica "leaving", and the
# requests for a "purge" and an "undeletion". The answer to the latter begins the table's "return".
REPEATED = ("record", "upload", "files", "move")  # Steps aim at one of the first few times.
REPEATS_MAX = 5


class Moments:
    def __init__(self):
        self._awaited = []

    async def next(self, moment, seed, seconds):
        """Return the process in which the moment comes, or None if it does not in `seconds`."""
        for _ in range(seed % REPEATS_MAX if moment in REPEATED else 0):
            if not await self._next(moment, seconds):
                return None
        return await self._next(moment, seconds)

    async def _next(self, moment, seconds):
        awaited = moment, asyncio.get_running_loop().create_future()
        self._awaited.append(awaited)
        try:
            await asyncio.wait([awaited[1]], timeout=seconds)
        finally:
            self._awaited.remove(awaited)
        return awaited[1].result() if awaited[1].done() else None

    def announce(self, moment, process):
        for name, come in self._awaited:
            if name == moment and not come.done():
                come.set_result(process)

    def end(self):
        for name, _ in self._awaited:
            self.announce(name, None)

    def look_at(self, process, operations):
        """Called after each write to a disk, which every probed moment begins with."""
        if process.command != "node" and any(each[0] == "meta" for each in operations):
            self.announce("record", process)
        for name, _ in self._awaited:
            if name in PROBES and _is_under_way(name, process):
                self.announce(name, process)


def under_way(processes):
    return [name for name in PROBES if any(_is_under_way(name, each) for each in processes)]


def _is_under_way(name, process):
    try:
        return PROBES[name](process)
    except StorageLocked:
        return False
