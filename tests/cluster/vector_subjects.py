"""A vector index among all features."""

from __future__ import annotations

import itertools

from cluster.subjects import RECOVERY, Subject, active, create
from cluster.zoned_pool import until
from support.table_bodies import create_body
from support.vectors import keys_of, nearest_by_hand, random_vectors, search, vector, vector_index

TABLE, QUERY = "Vectors", [1, 0, -1, 0.5]


class Vectors(Subject):
    """Its table has recovery and a replica, and its index is split before each fault."""

    def prepare(self):
        self._vectors, self._seeds = {}, itertools.count()
        create(self.api, TABLE, create_body(VectorIndexes=[vector_index(dimensions=4)]))
        self.api("UpdateContinuousBackups", TableName=TABLE, **RECOVERY)
        self._write()
        replica = {"ReplicaUpdates": [{"Create": {"RegionName": self.site.other_region}}]}
        until(lambda: not self.api.error("UpdateTable", TableName=TABLE, **replica), "a replica")
        active(self.api, TABLE)

    def change(self, name):
        self.pool.steer("split", f"{TABLE}/near")
        self._write()

    def check(self):
        self._write()
        self._finds_all(self.api)

    def finish(self):
        self._finds_all(self.site.other_api)

    def _write(self):
        """The nearest goes, and five others come."""
        for name in nearest_by_hand("COSINE", self._vectors, QUERY, 1):
            self._surely("DeleteItem", Key={"pk": {"S": name}})
            del self._vectors[name]
        for name, each in random_vectors(5, 4, next(self._seeds)).items():
            self._surely("PutItem", Item={"pk": {"S": name}, "v": vector(*each)})
            self._vectors[name] = each

    def _surely(self, operation, **request):
        until(lambda: not self.api.error(operation, TableName=TABLE, **request), operation)

    def _finds_all(self, api):
        asked = search(*QUERY, top_k=100, TableName=TABLE)
        nearest = nearest_by_hand("COSINE", self._vectors, QUERY, 100)
        is_right = lambda: keys_of(api("SearchVectors", **asked)) == nearest
        until(lambda: not api.error("SearchVectors", **asked) and is_right(), "the nearest vectors")
