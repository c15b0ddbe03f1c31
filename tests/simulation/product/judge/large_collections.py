"""The clause that `CollectionTooLarge` is reported only of a partition that has one."""

import asyncio
import contextlib
import re
from collections import Counter
from math import inf

from stator_core.model.keys.key_format import hash_of
from stator_node.interfaces import StorageFailed

LOOK_SECONDS = 5.0
REPORTED_SECONDS = 75.0  # The problem ends a minute after the count that has missed its cause.
REPORT = re.compile(r"one partition key of (\S+) has .*? partition (\d+) cannot be split")


class LargeCollections:
    """Looks at the disks throughout a run, because a report outlasts its cause."""

    def __init__(self, run):
        self._run = run
        self._seen_at = {}  # by the name of the table or index, and the partition's id

    def watch(self):
        if "split_bytes" in self._run.plan.limits:
            self._look()
            asyncio.get_running_loop().call_later(LOOK_SECONDS, self.watch)

    def _look(self):
        limit = self._run.plan.limits.get("split_bytes", inf)
        for process in (it for each in self._run.regions for it in each.processes("node")):
            for state in (it.state for it in process.replicas if it.state and it.raft.leads):
                with contextlib.suppress(StorageFailed):
                    if _largest(process.store.cursor(*state.owned_ranges()[0])) >= limit:
                        partition = state.descriptor.table_name, str(state.descriptor.partition_id)
                        self._seen_at[partition] = self._run.now

    def fault_of(self, text):
        """Say what is wrong with the reports in a line of a log, or in a status."""
        for name, number in REPORT.findall(text):
            self._run.counts["large collection reported"] += 1
            if (name, number) not in self._seen_at:
                self._look()  # It may have grown since the last look.
            names = name, *(it.copy.table.name for it in self._run.kept if it.target == name)
            seen_at = max(self._seen_at.get((each, number), -inf) for each in names)
            if seen_at < self._run.now - REPORTED_SECONDS:
                return f"a collection is wrongly reported as too large: {text}"
        return ""


def _largest(entries):
    sizes = Counter()
    for key, stored in entries:
        sizes[hash_of(key)] += len(key) + len(stored)
    return max(sizes.values(), default=0)
