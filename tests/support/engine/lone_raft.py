"""Replica 1 of a Raft group whose peers, disk and clock the test plays. Its first term is 2."""

from stator_core.raft.membership import Change, ChangeKind, MembershipChange
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Configuration,
    Entry,
    RequestVoteResponse,
)
from stator_core.raft.raft import Raft, Start
from stator_core.raft.settings import Settings
from support.raft.invariants import check_state
from support.raft.memory_storage import MemoryStorage


def voters(*incoming, outgoing=(), learners=()):
    return Configuration(*map(frozenset, (incoming, outgoing, learners)))


THREE, JOINT_VOTERS = voters(1, 2, 3), voters(1, 2, 3, outgoing=(1, 4, 5))


class LoneRaft:
    """Methods return the messages that it has sent. `draw` is what its random numbers are."""

    def __init__(self, configuration=THREE, **settings):
        self.storage, self.now, self.draw, self.reads = (
            MemoryStorage.bootstrapped(configuration),
            0,
            0,
            [],
        )
        self._configuration, self._settings = configuration, Settings(**settings)
        self.applies = True
        self.restart()

    def restart(self):
        start = Start(1, 1, self._configuration, self.now)
        self.raft = Raft(start, self.storage, self._settings, lambda _: self.draw)
        self.state = self.raft.state

    def work(self):
        sent = []
        while (ready := self.raft.ready()) is not None:
            if ready.snapshot:
                self.storage.install(ready.snapshot)
            self.storage.write(ready.hard_state, ready.entries)
            sent += ready.messages + ready.messages_after_persistence
            self.reads += ready.read_states
            if ready.number:
                self.raft.persisted(self.now, ready.number)
            if ready.committed and self.applies:
                self.raft.applied(self.now, ready.committed[-1].index)
        check_state(self.raft.state)
        return sent

    def do(self, event, *given, **named):
        getattr(self.raft, event)(self.now, *given, **named)
        return self.work()

    def hear(self, message):
        return self.do("step", message)

    def tick(self, now):
        self.now = now
        return self.do("tick")

    def acknowledge(self, *peers, index=None, sent_at=None):
        said = True, index or self.raft.last_index, self.now if sent_at is None else sent_at
        return [
            sent
            for peer in peers
            for sent in self.hear(AppendEntriesResponse(peer, 1, self.raft.term, *said))
        ]

    def elect(self):
        """Every peer votes for it. None has acknowledged its first entry yet."""
        term = self.raft.term + 1
        self.do("campaign")
        for is_pre_vote in (True, False):
            for peer in sorted(self.raft.configuration.members - {1}):
                self.hear(RequestVoteResponse(peer, 1, term, True, is_pre_vote))
        assert self.raft.leads
        return self


def leading(configuration=THREE, **settings):
    """At time 5, all peers have acknowledged entry 2, which was sent at 0, and know its commit."""
    it = LoneRaft(configuration, **settings).elect()
    it.acknowledge(*sorted(configuration.members - {1}))
    it.tick(5)
    return it


def follower_of_two(configuration=THREE, **settings):
    """At time 0, it has applied entry 2."""
    it = LoneRaft(configuration, **settings)
    it.hear(AppendEntries(2, 1, 2, 1, 1, [Entry(2, 2, NORMAL, b"")], 2, 0))
    return it


def entries_from(first, count=1, *, commit=2):
    """An append of replica 2 in term 2."""
    entries = [Entry(index, 2, NORMAL, b"x") for index in range(first, first + count)]
    return AppendEntries(2, 1, 2, first - 1, 2, entries, commit, 0)


def change_of(kind, *replicas):
    return MembershipChange(tuple(Change(ChangeKind(kind), each) for each in replicas))


def kinds_of(messages):
    return [(type(each), each.receiver) for each in messages]
