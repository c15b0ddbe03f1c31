"""How the operator shows a supervisor that it speaks this API."""

from __future__ import annotations

from typing import Final

PROTOCOL_HEADER: Final = "stator-operator-api"
PROTOCOL_VERSION: Final = "1"
