"""Reading the files that lie beside a template."""

import os

import pytest

from stator_core.features.templates.template import FileMissing
from stator_core.located import FileRefused
from stator_node.features.templates.texts import read_text


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_has_the_same_text(tmp_path, encoding):
    (tmp_path / ".env").write_text("A=ä\n", encoding, newline="\r\n")

    assert read_text(str(tmp_path / ".env")) == "A=ä\n"


def test_a_directory_is_missing_and_a_pipe_is_not_waited_for(tmp_path):
    os.mkfifo(tmp_path / ".env")

    with pytest.raises(FileMissing):
        read_text(str(tmp_path))
    with pytest.raises(FileRefused, match="not a regular file"):
        read_text(str(tmp_path / ".env"))
