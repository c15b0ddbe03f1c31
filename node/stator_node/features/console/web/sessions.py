"""Who has signed in. A key stays in this process's memory; the browser has a random name for it."""

from __future__ import annotations

import secrets
from collections import OrderedDict
from collections.abc import Callable
from typing import Final

from stator_node.api.access_key_forms import AccessKey

SESSION_SECONDS: Final = 12 * 3600
SESSIONS_MAX: Final = 10_000


class Sessions:
    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._keys: OrderedDict[str, tuple[AccessKey, float]] = OrderedDict()  # the oldest first

    def begin(self, key: AccessKey) -> str:
        name, now = secrets.token_urlsafe(32), self._monotonic()
        self._keys[name] = key, now + SESSION_SECONDS
        while len(self._keys) > SESSIONS_MAX or next(iter(self._keys.values()))[1] <= now:
            self._keys.popitem(last=False)
        return name

    def key_of(self, name: str) -> AccessKey | None:
        key, ends = self._keys.get(name, (None, 0.0))
        return key if ends > self._monotonic() else None

    def end(self, name: str) -> None:
        self._keys.pop(name, None)
