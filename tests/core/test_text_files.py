"""Bytes become text by their byte order mark, or else as UTF-8."""

import pytest

from stator_core.text_files import NotText, decoded, text_of


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_mark_names_the_encoding_and_is_no_part_of_the_text(encoding):
    content = "\ufeffä\r\nb\rc".encode(encoding)

    assert decoded(content, "cp1252") == "ä\r\nb\rc"
    assert text_of(content) == "ä\nb\nc"


@pytest.mark.parametrize(
    "content, said",
    [
        (b"a\r\nb\rhush\xe4", "line 3: the byte 0xE4 is not UTF-8"),
        (b"\xef\xbb\xbfa\n\xe4", "line 2: the byte 0xE4 is not UTF-8"),
        ("a\nb".encode("utf-16")[:-1], "line 2: the byte 0x62 is not UTF-16"),
        ("a\nb".encode("utf-16-be"), "line 1: the file begins with a zero byte"),
        ("a\nb".encode("utf-32"), "line 1: the file begins with a zero byte"),
    ],
)
def test_what_is_no_text_is_refused_with_its_line(content, said):
    with pytest.raises(NotText, match=f"^{said}; save"):
        text_of(content)
