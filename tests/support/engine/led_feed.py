"""A `feeds.sources.Source` whose feed, items, cursors and leadership a test sets."""

from types import SimpleNamespace

from stator_core.clock import stamp_at
from stator_core.engine.partitions.state import FeedCursor, place_key
from stator_core.model.formats.change_format import change_key
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.memory import MemoryItemStore
from stator_node.pending import Pending

TABLE = SimpleNamespace(identifier=3)


class LedFeed:
    """Values are not encoded, for only consumers decode them."""

    partition_id = 7

    def __init__(self):
        self.store = MemoryItemStore()
        self.commit = SimpleNamespace(store=self.store, reads_failed=False, syncing=None)
        self.cursors = {"c": FeedCursor("c", 0)}
        self.leads, self.end, self.repairs, self.refusal = True, HASH_SPACE, 0, None

    def write(self, *seconds, value=b""):
        """A change at each of these times."""
        keys = (change_key(self.partition_id, stamp_at(int(1000 * each))) for each in seconds)
        self.store.write([("changes", key, value or b"v") for key in keys], sync=True)

    def put(self, *places):
        self.store.write([("items", self.key(each), b"i") for each in places], sync=True)

    def key(self, place):
        return place_key(TABLE.identifier, place)

    def begin_sync(self):
        self.commit.syncing = synced = Pending()
        self.commit.answer_after = lambda *_: synced
        return synced

    def is_led(self):
        return self.leads

    def table(self):
        if not self.leads:
            raise NotLeading
        return TABLE

    def shards(self):
        return ()

    def held(self):
        return 0, self.end

    def cursor(self, name):
        return self.cursors.get(name)

    def save_cursor(self, cursor):
        if self.refusal:
            raise self.refusal
        self.cursors[cursor.name] = cursor

    def repair(self, _damage):
        self.repairs += 1
