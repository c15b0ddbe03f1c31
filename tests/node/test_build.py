"""A compiled build is known by its record, and does not start after an edit of its source."""

import pytest

from stator_node import build

SOURCE = "stator_node/hot.py"


@pytest.fixture
def installed(tmp_path):
    (tmp_path / "stator_node").mkdir()
    (tmp_path / SOURCE).write_text("MOST = 1\n")
    return tmp_path


def test_a_directory_is_compiled_once_it_has_a_record(installed):
    build.refuse_if_stale(str(installed))
    assert build.name(str(installed)) == "interpreted"

    build.record(str(installed), [SOURCE])

    build.refuse_if_stale(str(installed))
    assert build.name(str(installed)) == "compiled"


@pytest.mark.parametrize("edit", [lambda it: it.write_text("MOST = 2\n"), lambda it: it.unlink()])
def test_a_changed_source_is_named(installed, edit):
    build.record(str(installed), [SOURCE])
    edit(installed / SOURCE)

    with pytest.raises(SystemExit, match=r"hot\.py has changed since it was compiled"):
        build.refuse_if_stale(str(installed))
