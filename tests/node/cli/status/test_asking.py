"""A part without an answer gets the reason that its remedy depends on."""

import threading

import pytest

from node.cli.status.sample_answers import BY_OPERATION, WELL
from stator_node.cli.endpoint import Refused, Unanswered
from stator_node.cli.status.asking import ask_all


@pytest.mark.parametrize(
    "error, name",
    [
        (Refused("", "AccessDeniedException"), "Denied"),
        (Refused("", "UnknownOperationException"), "Refused"),
        (Refused("it answers 404"), "Refused"),
        (Unanswered("", "ServiceUnavailable"), "SupervisorSilent"),
    ],
)
def test_one_refusal_leaves_the_other_parts(error, name):
    def call(operation, _):
        if operation == "StatorDescribeUpgrade":
            raise error
        return BY_OPERATION[operation]

    answers = ask_all(call, is_up=lambda: False)

    assert answers.pop("upgrade").name == name
    assert answers.items() <= WELL.items() and len(answers) == len(WELL) - 1


@pytest.mark.parametrize("is_up, name", [(True, "SupervisorSilent"), (False, "Unreachable")])
def test_calls_that_never_end_are_given_up(is_up, name):
    released = threading.Event()

    def call(operation, _):
        released.wait()
        return BY_OPERATION[operation]

    answers = ask_all(call, lambda: is_up, seconds=0.2)
    released.set()

    assert set(answers.values()) == {(name, "no answer within 0.2 seconds")}
