"""Watches whether this storage pod is fenced: its process runs, and serves nothing.

A file fences the pod by holding any word but `false`. In a pod it is the annotation
`stator.dev/fenced`, which the kubelet copies there within a minute or two. Without the file the pod
is not fenced, so it serves even if the Kubernetes API cannot be asked.

Kubernetes: "Expose Pod Information to Containers Through Files".
"""

from __future__ import annotations

import logging
from pathlib import Path

from stator_node import periodic

logger = logging.getLogger(__name__)

LOOK_SECONDS = 1.0


class Fence:
    """Polls the file. With `path` None the pod is never fenced."""

    def __init__(self, path: Path | None, look_seconds: float = LOOK_SECONDS) -> None:
        self._path = path
        self._look_seconds = look_seconds

    def is_up(self) -> bool:
        """Return whether the pod is fenced now."""
        if self._path is None:
            return False
        try:
            word = self._path.read_text(encoding="utf-8", errors="replace").strip()
        except FileNotFoundError:
            return False
        except OSError as error:
            logger.warning("the fence cannot be read, and counts as down: %s", error)
            return False
        return word not in ("", "false")

    async def until(self, *, is_up: bool) -> None:
        """Wait until the pod is fenced, or until it no longer is."""
        if self.is_up() != is_up:  # A file has no callback.
            await periodic.every(self._look_seconds, lambda: self.is_up() == is_up)
