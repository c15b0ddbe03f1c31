"""An executor for one partition, whose entries commit only when the test applies them."""

from types import SimpleNamespace

from stator_core.clock import HybridClock
from stator_core.engine.partitions.partition import View
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import ThrottlingException
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.requests.transactions.action_parsing import parse_action
from stator_core.requests.transactions.actions import Action
from support.engine.held_commit import HeldCommit


class HeldExecutor:
    """It plays the meters and the disk too.

    `needed` has the reads that were announced, and `charged` the units. The keys in `throttled`
    are not admitted.
    """

    def __init__(self):
        self.commit, self.stamps = HeldCommit(), HybridClock()
        self.store, self.stage = self.commit.store, self.commit.stage_together
        self.needed, self.charged, self.throttled = [], [], ()
        self.disk_reads = SimpleNamespace(is_checking=True, need=self.needed.extend)
        meter = SimpleNamespace(
            reads=None,
            has_admitted=lambda _: False,
            admit=self._admit,
            charge=lambda *cost: self.charged.append(cost[2]),
        )
        self.meters = SimpleNamespace(of=lambda _: meter)
        self.on_large_read = lambda _key, _units: None

    def write_view(self):
        commit = self.commit
        view = View(commit.item, {}.get, 1)
        return WriteView(view, commit.record, commit.open.locks, lambda: self.stamps.next(0), 0)

    def read_durable(self, _anchors, read):
        return read()

    def keep(self, key, size):
        """Store an item that counts for so many bytes."""
        self.commit.apply(("items", key, item_format.encode(key, b"{}", size, 1)))

    def _admit(self, _bucket, key):
        if key in self.throttled:
            raise ThrottlingException("too fast")


def put_action(table, name, **members):
    sent = "Put", {"TableName": table.name, "Item": {"pk": {"S": name}}, **members}, "NONE", "NONE"
    request = parse_action(sent)
    return Action(table, keys.item_key(table, request.key_item()), request, sent)
