"""A node obeys the latest supervisor alone, and tells only what it will know after a crash."""

from types import SimpleNamespace

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.requests.epoch_requests import EpochRequests
from stator_node.engine.system_partition.epochs import with_epoch
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import OwnRequest
from stator_node.memory import MemoryItemStore


class Host:
    """A node whose disk writes only at `make_durable`."""

    def __init__(self):
        self.store, self.answers, self._waiting = MemoryItemStore(), [], []
        self.sync = SimpleNamespace(append=lambda *batch: self._waiting.append(batch))
        self.restart()

    def restart(self):
        self._waiting.clear()
        self.epochs = EpochRequests(self)

    def make_durable(self):
        while self._waiting:
            operations, done = self._waiting.pop(0)
            self.store.write(operations, sync=True)
            done()

    def request(self, operation, body=b""):
        return OwnRequest(7, operation, 0, body, lambda *answer: self.answers.append(answer))

    def obeys(self, epoch):
        body = with_epoch(epoch, OperationCode.SPLIT, b"{}")
        return self.epochs.unwrapped(self.request(OperationCode.WITH_EPOCH, body)) is not None


def test_an_earlier_epoch_and_none_are_refused_at_once_and_after_a_restart():
    host = Host()
    assert [host.obeys(epoch) for epoch in (1, 3, 2, 3)] == [True, True, False, True]
    host.make_durable()
    host.restart()

    assert not host.obeys(2)
    assert not host.epochs.admits(host.request(OperationCode.SPLIT))
    assert [status for status, _ in host.answers] == [Status.UNAVAILABLE] * 3


def test_an_epoch_is_reported_only_once_it_is_durable():
    host = Host()
    for before, epoch in ((0, 3), (3, 4)):
        host.obeys(epoch)
        assert host.epochs.report()["epoch"] == before

        host.make_durable()

        assert host.epochs.report()["epoch"] == epoch


def test_a_node_reports_from_where_the_last_obeyed_command_came():
    host = Host()
    for epoch, peer in ((2, "new"), (1, "old")):
        body = with_epoch(epoch, OperationCode.SPLIT, b"{}")
        host.epochs.unwrapped(
            SimpleNamespace(
                partition_id=7, flags=0, body=body, answer=lambda *_: None, peer_host=peer
            )
        )
    host.make_durable()
    assert host.epochs.report() == {"epoch": 2, "host": "new"}
