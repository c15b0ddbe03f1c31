"""Saves a request's body before parsing changes it, in case the request must be tried again.

Few requests are tried again, so saving must be cheap, and restoring need not be. `copy.deepcopy`
would build every dictionary at once, in Python. `marshal` only writes bytes, in C, and unlike JSON
it keeps every built-in type. The bytes never leave the process.
"""

from __future__ import annotations

import marshal  # noqa: TID251
from typing import Any


def saved(body: dict[str, Any]) -> bytes:
    """Return the body's present state. Raises ValueError if a member is of no built-in type."""
    return marshal.dumps({**body})


def restored(state: bytes, like: dict[str, Any]) -> dict[str, Any]:
    """Return a new body in that state. It has the class of `like`, which may mark its origin."""
    return type(like)(marshal.loads(state))
