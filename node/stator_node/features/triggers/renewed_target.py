"""A target whose credentials are read again, since tokens expire and mounted Secrets change."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.targets import credentials
from stator_node.roles.role import CannotStart

logger = logging.getLogger(__name__)

READ_SECONDS: Final = 1.0
KINESIS_TIMEOUT_SECONDS: Final = 10.0


class RenewedTarget:
    """Keeps a target fresh. `read` may raise ValueError. `flag` names the target in messages."""

    def __init__(
        self, flag: str, read: Callable[[], Target], now: Callable[[], float] = time.monotonic
    ) -> None:
        """Read the target for the first time. Raises CannotStart."""
        self._flag = flag
        self._read = read
        self._now = now
        self._read_at = now()
        self._logged = ""
        try:
            self._target = read()
        except ValueError as error:
            raise CannotStart(f"{flag}: {error}") from None

    def target(self) -> Target:
        """Return the target. While its credentials cannot be read, it keeps the last ones."""
        if self._now() - self._read_at >= READ_SECONDS:
            self._read_at = self._now()
            try:
                self._target, self._logged = self._read(), ""
            except ValueError as error:
                if str(error) != self._logged:
                    logger.error("%s keeps its last credentials: %s", self._flag, error)
                self._logged = str(error)
        return self._target


def kinesis_endpoint(
    url: str, folder: Path | None, now: Callable[[], float] = time.monotonic
) -> RenewedTarget:
    """Return the target of all Kinesis destinations. Raises CannotStart.

    Without a `folder` the environment has the credentials. Nothing else is asked for them.
    """
    where = str(folder or "the environment (--kinesis-credentials is not given)")

    def read() -> Target:
        found = credentials.of_aws(credentials.read(folder, credentials.OF_AWS), where)
        return Target(url, "kinesis", KINESIS_TIMEOUT_SECONDS, found)

    return RenewedTarget("--kinesis-endpoint", read, now)
