"""A volume has every mark that was told of it, and a copy lacks the later ones."""

import pytest

from stator_core.engine.volume_history import GAPS_MAX, VolumeHistory

COPY = VolumeHistory().started(100).advanced(110)
LATER = COPY.advanced(120).mark


def test_no_clock_and_no_number_of_starts_makes_a_volume_lack_its_own_marks():
    history, told = VolumeHistory(), [0]
    for now in [100, 100, 50, 9_000, 200] * 10:
        history = history.started(now)
        told += [history.mark, (history := history.advanced(now + 1)).mark]

    assert told == sorted(set(told)) and len(history.gaps) == GAPS_MAX
    assert all(history.compared(each) == history for each in told)


@pytest.mark.parametrize("starts", [[200], [200, 300, 400], [5]])
def test_a_copy_stays_rewound(starts):
    history = COPY
    for now in starts:
        history = history.started(now)
    history = history.compared(LATER + 1)

    assert history.rewound_to == history.started(500).rewound().rewound_to == COPY.mark
    assert history.started(600).compared(LATER + 1).rewound_to == COPY.mark


def test_a_copy_from_before_the_first_mark_is_of_an_unknown_time():
    assert VolumeHistory().started(200).compared(LATER).rewound_to == 0
