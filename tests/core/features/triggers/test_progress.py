"""The progress of a trigger over all processes."""

from itertools import permutations

from stator_core.features.triggers.progress import Progress, together


def test_it_has_the_worst_lag_the_oldest_problem_the_last_error_and_the_sums():
    reports = [
        Progress(9, counts={"Delivered": 1}),
        Progress(5, "old", called_at=8, failed_at=1, last_error="first", sends_items=True),
        Progress(1, "new", failed_at=2, last_error="last", counts={"Delivered": 2, "Errors": 1}),
        Progress(needs_dead_letters=True),
    ]

    for order in permutations(reports):
        assert together(order) == Progress(
            9, "old", 8, 2, "last", True, True, {"Delivered": 3, "Errors": 1}
        )


def test_the_changes_that_wait_span_those_of_all_who_have_some():
    reports = Progress(first_unsent=3, last_unsent=5), Progress(first_unsent=4, last_unsent=9)

    assert together([Progress(), *reports]) == Progress(first_unsent=3, last_unsent=9)


def test_without_reports_nothing_is_wrong():
    assert together([]) == Progress()
