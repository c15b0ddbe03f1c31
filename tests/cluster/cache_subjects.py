"""The cache among all features."""

from __future__ import annotations

import itertools
import time

from cluster.subjects import RECOVERY, Subject, create
from cluster.zoned_pool import Api, until
from stator_core.features.cache.leases import BEHIND_SECONDS_MAX
from support.blackbox import free_port

KEY = {"pk": {"S": "item"}}
ASKED = {"TableName": "Cached", "ReturnConsumedCapacity": "TOTAL"}


class Cache(Subject):
    """Each gateway is a node of one cache, whose table is written past it."""

    def __init__(self, site):
        super().__init__(site)
        self._versions, self._caches = itertools.count(), {}
        for gateway in self.pool.gateways.values():
            gateway.options.append(f"--cache-port={(port := free_port())}")
            self._caches[gateway] = Api(lambda port=port: f"http://127.0.0.1:{port}")
            site.stack.callback(self._caches[gateway].close)

    def prepare(self):
        create(self.api, "Cached")
        self.api("UpdateContinuousBackups", TableName="Cached", **RECOVERY)
        self.check()

    def change(self, name):
        self.pool.steer("split", "Cached")

    def change_last(self):
        until(self._is_kept, "all caches keep the item")

    def check(self):
        item = KEY | {"version": {"N": str(next(self._versions))}}
        until(lambda: not self.api.error("PutItem", TableName="Cached", Item=item), "a write")
        time.sleep(BEHIND_SECONDS_MAX)
        for got, scanned in self._answers_of_caches():
            assert [got["Item"]] == scanned["Items"] == [item]
        until(self._is_kept, "all caches keep the item")

    def _answers_of_caches(self):
        running = (cache for gateway, cache in self._caches.items() if gateway.runs)
        return [(it("GetItem", Key=KEY, **ASKED), it("Scan", **ASKED)) for it in running]

    def _is_kept(self):
        answers = itertools.chain(*self._answers_of_caches())
        return not any(each["ConsumedCapacity"]["CapacityUnits"] for each in answers)
