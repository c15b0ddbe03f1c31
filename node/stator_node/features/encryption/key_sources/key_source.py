"""The interface of whatever wraps a directory's data keys: a file, a Secret or a KMS.

Every call may be slow, so it is made before the process serves, or in a thread. A source ends its
calls by itself within a few seconds. No message shows a key.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final, NamedTuple, Protocol

DEFAULT_KEY: Final = ""  # the name of the key of all tables that name none, and of the catalog
_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,128}")


class KeyRefused(Exception):
    """A key cannot be used now; the text says which and why."""


class KeyUnavailable(KeyRefused):
    """A key is disabled or out of reach, or lacks the version that is needed."""


class KeyFailing(KeyRefused):
    """A KMS fails, but not yet for long. Data keys in memory serve, and other requests retry."""


class KeyUnknown(KeyRefused):
    """No key has this name."""


class Wrapped(NamedTuple):
    """A secret under one version of a key. Both are stored, and neither is a secret."""

    version: str
    text: bytes


class KeySource(Protocol):
    """Keys by name. Each method raises a KeyRefused, and nothing else."""

    def check(self, name: str) -> None:
        """Raise unless there is such a key.

        This is the only call that waits for no other process.
        """

    def version(self, name: str) -> str:
        """Return the version that `wrap` would use now. A secret under another is wrapped again."""

    def wrap(self, name: str, secret: bytes) -> Wrapped: ...

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes: ...


def path_of(default: Path, name: str) -> Path:
    """Return a key's path, `DEFAULT.NAME`, so a client reaches no other file. Raises KeyUnknown."""
    if name == DEFAULT_KEY:
        return default
    if not _NAME.fullmatch(name):
        raise KeyUnknown(f"no key can have the name {name[:128]!r}")
    return default.with_name(f"{default.name}.{name}")
