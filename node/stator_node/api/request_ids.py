"""Request ids: the 52 characters in every answer's `x-amzn-RequestId`.

Called once per answer by `api/http/response.py`. An id is a random prefix of the process, a block
number and a counter, in base32; cheap to make, and no two processes share one. Invariant: never
repeats within a process.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator

ALPHABET = b"0123456789ABCDEFGHIJKLMNOPQRSTUV"
REQUEST_ID_CHARACTERS = 52
_COUNTER_CHARACTERS = 4
_BLOCK_CHARACTERS = 8
_PREFIX_CHARACTERS = REQUEST_ID_CHARACTERS - _BLOCK_CHARACTERS - _COUNTER_CHARACTERS


def base32(number: int, characters: int) -> bytes:
    """Return `number` in base32, most significant first, padded to `characters`."""
    assert 0 <= number < 32**characters
    return bytes(ALPHABET[number >> 5 * i & 31] for i in range(characters - 1, -1, -1))


class RequestIds:
    """Makes ids. `random_bytes(n)` gives n random bytes: `os.urandom` in the product.

    `next()` gives one that was not given before: 52 characters of 0-9 and A-V.
    """

    def __init__(self, random_bytes: Callable[[int], bytes]) -> None:
        number = int.from_bytes(random_bytes(_PREFIX_CHARACTERS * 5 // 8), "big")
        self._prefix = base32(number, _PREFIX_CHARACTERS)
        blocks = map(self._block, itertools.count())
        self.next: Callable[[], bytes] = itertools.chain.from_iterable(blocks).__next__

    def _block(self, number: int) -> Iterator[bytes]:
        """Return a million ids, which are counted without a call of Python."""
        head = self._prefix + base32(number, _BLOCK_CHARACTERS)
        letters = [ALPHABET[i : i + 1] for i in range(32)]
        return map(b"".join, itertools.product([head], *[letters] * _COUNTER_CHARACTERS))
