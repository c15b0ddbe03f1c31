"""Notes of problems end by themselves, can be taken back, and do not grow without bound."""

import pytest

from stator_core.problems import Cause, Problem
from stator_node.engine.cluster_client import problem_notes
from stator_node.engine.cluster_client.problem_notes import ProblemNotes, of_ended_node, of_running
from stator_node.engine.transport.frame_format import Hello
from stator_node.memory import ManualClock

CUT = Problem(Cause.LINK_CUT, "node n1 is out of reach")


def gateway(number):
    return Hello("cluster", f"gateway-{number}", "gateway", "z1")


def test_the_note_of_an_ended_node_outlasts_that_of_a_process_that_runs():
    clock = ManualClock()
    notes = ProblemNotes(clock)
    notes.take(of_running(gateway(1), [CUT]))
    notes.take(of_ended_node("n1", "z1", Problem(Cause.FILE_DAMAGED, "7.sst")))
    assert set(notes.report()) == {"gateway-1", "n1"}

    clock.advance(problem_notes.RUNNING_SECONDS)
    assert set(notes.report()) == {"n1"}
    clock.advance(problem_notes.ENDED_SECONDS)
    assert notes.report() == {}


def test_a_note_that_is_taken_back_makes_room():
    notes = ProblemNotes(ManualClock())
    for number in range(100):
        notes.take(of_running(gateway(number), [CUT]))
    assert len(notes.report()) == problem_notes.NOTES_MAX

    notes.take(of_running(gateway(0), []))
    notes.take(of_running(gateway(99), [CUT]))
    assert notes.report().keys() & {"gateway-0", "gateway-99"} == {"gateway-99"}


@pytest.mark.parametrize("note", [{}, 7, {"process": "a", "seconds": 1, "problems": [{}]}])
def test_what_is_no_note_is_refused(note):
    with pytest.raises(ValueError, match="cannot be read"):
        ProblemNotes(ManualClock()).take(note)
