"""The target of all Kinesis destinations: the administrator's endpoint, and its credentials.

Credentials are files named like AWS's environment variables, as a mounted Secret has them, or those
variables. Nothing else is asked for them.
"""

from __future__ import annotations

import logging
import os
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.targets.kinesis import KEY_ID, SECRET, TOKEN
from stator_node.roles.role import CannotStart

logger = logging.getLogger(__name__)

TIMEOUT_SECONDS: Final = 10.0
READ_SECONDS: Final = 1.0


class KinesisEndpoint:
    """Without a `folder` the environment has the credentials."""

    def __init__(
        self, url: str, folder: Path | None, now: Callable[[], float] = time.monotonic
    ) -> None:
        """Raises CannotStart."""
        self._url = url
        self._folder = folder
        self._now = now
        self._read_at = now()
        self._logged = ""
        try:
            self._target = self._read()
        except ValueError as error:
            raise CannotStart(f"--kinesis-endpoint needs credentials: {error}") from None

    def target(self) -> Target:
        """While the credentials cannot be read, it has the last ones."""
        if self._now() - self._read_at >= READ_SECONDS:
            self._read_at = self._now()
            try:
                self._target, self._logged = self._read(), ""
            except ValueError as error:
                if str(error) != self._logged:
                    logger.error("Kinesis keeps its last credentials: %s", error)
                self._logged = str(error)
        return self._target

    def _read(self) -> Target:
        found = {name: value for name in (KEY_ID, SECRET, TOKEN) if (value := self._value(name))}
        where = self._folder or "the environment (--kinesis-credentials is not given)"
        for name in (KEY_ID, SECRET):
            if name not in found:
                raise ValueError(f"there is no {name} in {where}")
        for name, value in found.items():
            if not re.fullmatch(r"[!-~]+", value):
                raise ValueError(f"{name} is not one word of ASCII in {where}")
        return Target(self._url, "kinesis", TIMEOUT_SECONDS, found)

    def _value(self, name: str) -> str:
        if self._folder is None:
            return os.environ.get(name, "").strip()
        try:
            return (self._folder / name).read_text("utf-8-sig", "replace").strip()
        except FileNotFoundError:
            return ""
        except OSError as error:
            raise ValueError(f"{self._folder / name} cannot be read: {error.strerror}") from None
