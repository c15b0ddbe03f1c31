"""The one error of a migration that its user reads."""

from __future__ import annotations

from typing import Final

BEGIN_AGAIN: Final = "To begin again: `stator migrate forget`, then `run --overwrite`"


class MigrationFailed(Exception):
    """A migration has failed. The text says what happened, and what to do."""


class NeedsDecision(MigrationFailed):
    """The same command would fail again, so a Job should not repeat it."""
