"""The signs of readiness that programs expect of DynamoDB Local, for a start with `-jar`.

Testcontainers, jest-dynamodb and Compose healthchecks wait for status 400, or for its banner. Both
come only after templates and seeds are loaded, so that no test begins on half-filled tables.
"""

from __future__ import annotations

from typing import Final, NoReturn

from stator_core.errors import (
    MissingAuthenticationTokenException,
    ServiceUnavailable,
    UnknownOperationException,
)
from stator_node.api.http.request import ExtraEndpoint
from stator_node.api.http.response import Answer
from stator_node.api.json_body import error_body
from stator_node.api.sigv4_claim import Body
from stator_node.interfaces import ApiOperation
from stator_node.printing import announce
from stator_node.roles.settings import LocalSettings

BANNER: Final = "Initializing DynamoDB Local with the following configuration:"
_PATHS: Final = b"/", b"/shell", b"/shell/"  # Healthchecks still ask for its former web shell.
_STARTING: Final = ServiceUnavailable("The server is loading its tables and functions")
_UNSIGNED: Final = MissingAuthenticationTokenException("Request is missing Authentication Token")


class JarReadiness:
    """Shows DynamoDB Local's signs of readiness, but only if the command line has `-jar`."""

    def __init__(self, settings: LocalSettings) -> None:
        self._settings = settings
        self._is_ready = False

    def endpoints(self) -> dict[bytes, ExtraEndpoint]:
        return dict.fromkeys(_PATHS, self._answer) if self._settings.has_jar else {}

    def operations(self) -> dict[str, ApiOperation]:
        """Hide DescribeEndpoints, as DynamoDB Local does.

        An answer would turn old C++ SDKs to https.
        """
        return {"DescribeEndpoints": _unknown} if self._settings.has_jar else {}

    def say_ready(self, port: int, origins: tuple[str, ...]) -> None:
        self._is_ready, settings = True, self._settings
        if not settings.has_jar:
            return
        shown = {
            "Port": port,
            "InMemory": str(settings.in_memory).lower(),
            "DbPath": "null" if settings.in_memory else settings.folder,
            "SharedDb": "true",
            "shouldDelayTransientStatuses": str(settings.table_delay_seconds > 0).lower(),
            "CorsParams": ",".join(origins),
        }
        announce("\n".join([BANNER, *(f"{name}:\t{value}" for name, value in shown.items()), ""]))

    def _answer(self, method: bytes, _: Body) -> Answer:
        error = _UNSIGNED if self._is_ready else _STARTING
        return Answer(error.http_status, error_body(error), send_body=method != b"HEAD")


def _unknown(*_: object) -> NoReturn:
    raise UnknownOperationException
