"""The backlog stays small, and wakes housekeeping once."""

from stator_node.engine.storage.housekeeping.backlog import SLOW_RANGES_MAX, Backlog


def test_many_deletions_wake_once():
    backlog, woken = Backlog(), []
    backlog.on_deletion = lambda: woken.append(True)

    backlog.note_keys("items", 3, b"a")
    backlog.note_range("changes", b"a", b"b")

    assert (woken, backlog.has_dropped) == ([True], False)


def test_the_time_of_overlapping_reads_adds_up_and_outlasts_cheaper_ones():
    backlog = Backlog()
    backlog.note_slow_read("items", b"a", b"c", 1)
    backlog.note_slow_read("items", b"b", b"d", 2)
    for number in range(100):
        backlog.note_slow_read("meta", b"%03d" % number, b"%03dz" % number, 0.1)
    assert len(backlog.slow) == SLOW_RANGES_MAX

    backlog.note_compaction("meta", b"", b"z")

    assert backlog.slow == {("items", b"a", b"d"): 3}
