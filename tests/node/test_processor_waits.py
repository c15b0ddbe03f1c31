"""Whether the loop's thread waits for a processor, by the kernel's counts."""

from stator_node.processor_waits import ProcessorWaits


def test_waits_are_judged_by_the_time_since_the_last_look(tmp_path):
    waits, found = ProcessorWaits(path := tmp_path / "schedstat"), []
    for now, counts in (
        (1, "900 100 7"),
        (2, "1000 200 8"),
        (2.01, "9000 200 9"),
        (3, "9000 200 9"),
    ):
        path.write_text(f"{counts}\n")
        found.append(waits.are_long(now))

    assert found == [False, True, True, False]


def test_a_system_that_counts_nothing_has_no_long_waits(tmp_path):
    assert not ProcessorWaits(tmp_path / "none").are_long(1)


def test_long_waits_are_remembered_for_three_seconds(tmp_path):
    waits, found = ProcessorWaits(path := tmp_path / "schedstat"), []
    for now, counts in (
        (1, "900 0 1"),
        (2, "1000 900 2"),
        (4.9, "2000 900 3"),
        (5.1, "3000 900 4"),
    ):
        path.write_text(f"{counts}\n")
        found.append(waits.were_long(now))

    assert found == [False, True, True, False]
