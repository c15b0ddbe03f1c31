"""Sends a write to an object store a second time while the first stalls. It repeats no failure.

obstore waits a minute for an answer, and the archive has only its interval of a few seconds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

WRITE_SECONDS: Final = 1.0
WRITE_BYTES_PER_SECOND: Final = 1 << 20


async def hedged[T](write: Callable[[], Awaitable[T]], size: int) -> T:
    """Return the first success of the two. Both must be safe together, and the first may still end.

    A failure counts only when the other has failed too, because the other may be its cause.
    """
    sent = [asyncio.ensure_future(write())]
    try:
        await asyncio.wait(sent, timeout=WRITE_SECONDS + size / WRITE_BYTES_PER_SECOND)
        if not sent[0].done():
            sent.append(asyncio.ensure_future(write()))
        ended, waiting = await asyncio.wait(sent, return_when=asyncio.FIRST_COMPLETED)
        first = next(request for request in sent if request in ended)
        return await waiting.pop() if waiting and first.exception() else first.result()
    finally:
        for request in sent:
            if not request.cancel() and not request.cancelled():
                request.exception()  # Else asyncio logs it.
