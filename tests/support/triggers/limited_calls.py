"""A function that takes its time and counts its calls at once, behind a target with a limit."""

import asyncio

from stator_core.features.triggers.trigger import Target

TIMEOUT_SECONDS = 8


def limited(limit):
    return Target("http://f", timeout_seconds=TIMEOUT_SECONDS, concurrency=limit, limit=limit)


class SlowHandler:
    """As at a real server, a call goes on when its caller is gone."""

    def __init__(self, seconds):
        self.seconds, self.running, self.most = seconds, 0, 0

    async def __call__(self, _event=None):
        self.running += 1
        self.most = max(self.most, self.running)
        asyncio.get_running_loop().call_later(self.seconds, self._end)
        await asyncio.sleep(self.seconds + 0.001)

    def _end(self):
        self.running -= 1
