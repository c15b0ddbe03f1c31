"""The leader takes a write only if no entry has written its item since the write's base."""

from stator_core.features.global_tables.strong import ordering
from stator_core.features.global_tables.strong.messages import Kind, LogRequest


class Leader:
    """What `Ordering` needs of Raft. Its term has begun with ten entries in the log."""

    term, last_index = 2, 10

    def propose(self, _now, _data):
        self.last_index += 1
        return self.last_index


def answers(*writes):
    """None for each write that is proposed, and else the index that it must be based on."""
    leader = Leader()
    order = ordering.Ordering(leader)
    found = [order.take(0, LogRequest(Kind.WRITE, base, key=key)) for key, base in writes]
    assert leader.last_index == 10 + found.count(None)
    return found


def test_a_write_that_is_sent_twice_is_taken_once_and_holds_up_no_other_item():
    assert answers((b"a", 10), (b"a", 10), (b"b", 10), (b"a", 11)) == [None, 11, None, None]


def test_any_entry_of_an_earlier_term_may_have_written_the_item():
    assert answers((b"a", 9)) == [10]


def test_a_key_that_is_forgotten_still_conflicts(monkeypatch):
    monkeypatch.setattr(ordering, "REMEMBERED_KEYS_MAX", 2)
    taken = (b"a", 10), (b"b", 10), (b"a", 11), (b"c", 13), (b"d", 14)

    assert answers(*taken, (b"a", 12)) == [None] * 5 + [13]
