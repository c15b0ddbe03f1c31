"""Makes the syncs of a pod of `small_cluster.py` slow, or endless, in virtual time."""

from __future__ import annotations

import asyncio
import math

LOOK_SECONDS = 0.05


class SlowSyncs:
    """Each sync of the pod takes `seconds`. A change applies to the sync under way too."""

    def __init__(self, pod, seconds=math.inf):
        self.seconds = seconds
        self._loop = asyncio.get_running_loop()
        thread = pod.node.host.sync._thread
        self._begin = thread.begin
        thread.begin = lambda: self._wait(self._loop.time())

    def _wait(self, began):
        if self._loop.time() - began >= self.seconds:
            self._begin()
        else:
            self._loop.call_later(LOOK_SECONDS, self._wait, began)
