"""Finds the tags of a table or stream on which policies depend, for the restore of a pool.

Keys are in small letters, as in a request's context.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from stator_core.model.policies.context import RESOURCE_TAG
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, PolicyRefused

ANY_TAG: Final = "*"  # what a policy reads that is not known


def tags_read_by(texts: Iterable[str], kind: Kind) -> set[str]:
    """Return the keys in conditions and variables. An unreadable policy denies anyway."""
    keys: set[str] = set()
    for text in texts:
        with suppress(PolicyRefused):
            keys.update(*(each.keys for each in parse(text, kind, stored=True).statements))
    return {key.removeprefix(RESOURCE_TAG) for key in keys if key.startswith(RESOURCE_TAG)}
