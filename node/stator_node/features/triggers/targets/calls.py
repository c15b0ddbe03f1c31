"""Calls targets. aiohttp is loaded by the first call: who has no trigger pays nothing."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition

if TYPE_CHECKING:
    import aiohttp

ANSWER_BYTES_MAX: Final = 6_291_556


class TargetCalls:
    def __init__(self) -> None:
        self._session: aiohttp.ClientSession | None = None

    async def call(self, definition: Definition, event: Event) -> Outcome:
        import aiohttp

        target = definition.target
        assert target is not None
        self._session = self._session or aiohttp.ClientSession()
        try:
            async with (
                asyncio.timeout(target.timeout_seconds),
                self._session.post(
                    target.url, data=event.json(), headers=target.headers, allow_redirects=False
                ) as response,
            ):
                answer = bytearray()
                async for chunk in response.content.iter_any():
                    answer += chunk
                    if len(answer) > ANSWER_BYTES_MAX:
                        return outcomes.failed(f"The answer has over {ANSWER_BYTES_MAX} bytes")
        except aiohttp.ClientConnectorError as error:
            return outcomes.failed(f"The target cannot be reached: {error}", is_away=True)
        except (aiohttp.ClientError, TimeoutError) as error:
            return outcomes.failed(f"The call has failed: {error!r}")
        if response.status != 200:
            return outcomes.failed(f"The target answers {response.status}")
        is_error = "X-Amz-Function-Error" in response.headers
        return outcomes.of_answer(definition.settings, event, bytes(answer), is_error=is_error)

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()
