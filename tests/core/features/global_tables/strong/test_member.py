"""Three members of a cross-Region log, turn by turn."""

import random

import pytest

from stator_core.features.global_tables.strong.log import StoredLog
from stator_core.features.global_tables.strong.member import Member
from stator_core.features.global_tables.strong.messages import Head, Kind, LogRequest
from stator_core.model.tables.replication import Strong
from stator_core.raft.refusals import ReplicaDamaged

GROUP = Strong("0" * 16, ("east", "north", "west"))


class Regions:
    def __init__(self):
        self.now, self.cut_off, chance = 0, set(), random.Random(1).randrange
        self.records = {name: {} for name in GROUP.regions}
        self.members = {
            name: Member(GROUP, name, StoredLog(b"j", records.get), 0, chance)
            for name, records in self.records.items()
        }
        self.written = {name: [] for name in GROUP.regions}
        self.sent, self.mute = [], set()  # Of a mute Region's messages only the heads arrive.
        self.run(6)

    def run(self, seconds):
        for _ in range(seconds * 20):
            self.now += 50
            for name, member in self.members.items():
                self._turn(name, member)

    def _turn(self, name, member):
        turn = member.turn(self.now)
        self.records[name].update({key: value for _, key, value in turn.records})
        member.stored(self.now, turn)
        head = Head("Music", GROUP.group, name, turn.mark.applied.entry, member.settled)
        for number, note in turn.early + turn.late:
            self.sent.append(note)
            if self.cut_off.isdisjoint({name, receiver := member.region_of(number)}):
                self.members[receiver].receive(self.now, head, [note] * (name not in self.mute))
        if done := member.unapplied():
            self.written[name] += done.writes
            member.was_applied(done)

    def write(self, name, stamp=1):
        member = self.members[name]
        return member.ask(
            LogRequest(Kind.WRITE, member.applied.entry, stamp, key=b"k", item=name.encode())
        )


@pytest.fixture
def regions():
    return Regions()


def test_of_three_writes_on_one_base_one_is_applied_everywhere_and_only_its_region_is_told_so(
    regions,
):
    numbers = {name: regions.write(name) for name in GROUP.regions}
    regions.run(1)

    (winner,) = (
        name for name, it in numbers.items() if regions.members[name].outcomes()[it].is_written
    )
    assert [[it.item.decode() for it in each] for each in regions.written.values()] == [
        [winner]
    ] * 3


def test_versions_grow_along_the_log_whatever_the_writers_clocks_say(regions):
    for name, stamp in (("east", 900), ("west", 5)):
        regions.write(name, stamp)
        regions.run(1)

    assert [each.version[0] for each in regions.written["north"]] == [900, 901]


def test_a_leader_that_is_cut_off_answers_nothing_and_then_learns_that_its_write_is_lost(
    regions,
):
    name = regions.members["east"].leader
    leader, regions.cut_off = regions.members[name], {name}
    write, read = regions.write(name), leader.ask(LogRequest(Kind.READ))
    regions.run(8)
    assert leader.outcomes() == {}

    regions.cut_off = set()
    regions.run(3)

    assert {number: it.is_written for number, it in leader.outcomes().items()} == {
        write: False,
        read: False,
    }
    assert not any(regions.written.values())


def test_nothing_is_written_after_a_seal(regions):
    regions.members["east"].ask(LogRequest(Kind.SEAL))
    regions.run(1)
    number = regions.write("west")
    regions.run(1)

    assert regions.members["west"].outcomes()[number].sealed_by == "east"
    assert not any(regions.written.values())


def test_a_member_that_has_less_than_it_once_reported_is_damaged(regions):
    east = regions.members["east"]
    beyond = east.applied.entry + 1

    with pytest.raises(ReplicaDamaged, match="forgotten"):
        east.receive(regions.now, Head("Music", GROUP.group, "west", beyond, beyond), [])


def test_a_member_that_is_put_back_takes_no_forgotten_write_for_its_new_one(regions):
    def start(name):
        log = StoredLog(b"j", regions.records[name].get)
        regions.members[name] = Member(GROUP, name, log, regions.now, random.Random(name).randrange)

    leader = regions.members["east"].leader
    put_back, behind = (name for name in GROUP.regions if name != leader)
    copy, regions.cut_off = dict(regions.records[put_back]), {behind}
    forgotten = regions.write(put_back, stamp=1)
    regions.run(1)

    regions.records[put_back] = copy
    start(put_back)
    start(leader)  # So nobody remembers what the other has acknowledged.
    assert regions.write(put_back, stamp=900) == forgotten
    regions.run(8)

    assert [each.version[0] for each in regions.written[leader]][-1] == 1
    assert not regions.members[put_back].outcomes()[forgotten].is_written


def test_a_write_is_never_sent_in_a_second_term_but_a_read_is(regions):
    regions.cut_off = set(GROUP.regions)
    for name, member in regions.members.items():
        regions.write(name)
        member.ask(LogRequest(Kind.READ))
    regions.run(6)

    regions.cut_off = set()
    regions.run(8)

    sent = {(it.term, it.kind) for it in regions.sent if isinstance(it, LogRequest)}
    assert [kind for _, kind in sorted(sent)] == [Kind.READ, Kind.WRITE, Kind.READ]


def test_the_leader_keeps_an_entry_that_a_region_has_applied_until_it_is_acknowledged(regions):
    leader = regions.members["east"].leader
    follower = next(name for name in GROUP.regions if name != leader)
    regions.mute = {follower}
    for _ in range(2):  # The second append tells it that the first is committed.
        regions.write(leader)
        regions.run(1)
    regions.run(2)
    regions.members[leader].unreachable(regions.now, follower)

    regions.mute = set()
    regions.write(leader)
    regions.run(3)

    assert len(regions.written[follower]) == 3
