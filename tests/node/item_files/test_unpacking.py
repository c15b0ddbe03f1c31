"""An object gives the same text wherever its bytes are cut, and an early end is noticed."""

import asyncio
import gzip

import pytest
import zstandard

from stator_node.item_files.rows import Unreadable
from stator_node.item_files.unpacking import decoded, unpacked, unpacked_whole

TEXT = "pk,größe\r\na,😀\r\n"
COMPRESS = {"GZIP": gzip.compress, "ZSTD": zstandard.compress}


def byte_by_byte(stage, content, *arguments):
    async def chunks():
        for byte in content:
            yield bytes([byte])

    async def pieces():
        return [each async for each in stage(chunks(), *arguments)]

    return asyncio.run(pieces())


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_no_character_and_no_line_end_is_divided(encoding):
    pieces = byte_by_byte(decoded, TEXT.encode(encoding))

    assert "".join(pieces) == TEXT
    assert not any(each.endswith("\r") for each in pieces)


@pytest.mark.parametrize("kind", COMPRESS)
def test_files_that_were_padded_and_joined_are_all_read(kind):
    joined = COMPRESS[kind](b"one") + bytes(3) + COMPRESS[kind](b"two")

    assert b"".join(byte_by_byte(unpacked, joined, kind)) == unpacked_whole(joined, 6) == b"onetwo"


@pytest.mark.parametrize("kind", COMPRESS)
def test_a_second_file_that_is_cut_off_anywhere_is_noticed(kind):
    whole = COMPRESS[kind](b"one")
    for end in range(1, len(whole)):
        with pytest.raises(Unreadable, match="cut off"):
            unpacked_whole(whole + whole[:end], 100)
