"""Remembers what was applied and its result, so that nothing is written while nothing changes.

In: what `apply.py` sent and what the API server made of it. Out: whether an object is still just
that. The API server fills in and normalizes, so what is there is compared with its own answer and
not with what was sent: whatever anybody changes since then counts as an edit, and is put back where
it was ours. Held in memory alone: an operator that begins applies everything once, which changes
nothing where nothing differs.
"""

from __future__ import annotations

import hashlib
import json

from stator_operator.kubernetes.kinds import Object, kind_and_name
from stator_operator.kubernetes.work_queue import Key

_NOT_COMPARED = ("managedFields", "resourceVersion", "generation")


class Applied:
    """The digests of what was applied, by the reconciled object and then by kind and name."""

    def __init__(self) -> None:
        self._known: dict[Key, dict[tuple[str, str], tuple[bytes, bytes]]] = {}

    def still_holds(self, key: Key, wanted: Object, present: Object | None) -> bool:
        """Return whether applying this would change nothing."""
        if present is None:
            return False
        known = self._known.get(key, {}).get(kind_and_name(wanted))
        return known == (digest(wanted), essence(present))

    def remember(self, key: Key, wanted: Object, answer: Object) -> None:
        """Remember what was applied, and what the API server has made of it."""
        self._known.setdefault(key, {})[kind_and_name(wanted)] = (digest(wanted), essence(answer))

    def forget(self, key: Key) -> None:
        """Forget what was applied for an object that is gone."""
        self._known.pop(key, None)


def essence(body: Object) -> bytes:
    """Return the digest of what people and operators decide of an object: all but its status."""
    metadata = {
        name: value for name, value in body["metadata"].items() if name not in _NOT_COMPARED
    }
    rest = {name: value for name, value in body.items() if name not in ("status", "metadata")}
    return digest({**rest, "metadata": metadata})


def digest(body: Object) -> bytes:
    """Return a digest of JSON that does not depend on the order of its members."""
    return hashlib.sha256(json.dumps(body, sort_keys=True).encode()).digest()
