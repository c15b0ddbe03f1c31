"""What the deliverers of one process share."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition
from stator_core.model.tables.table import Table
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.interfaces import Clock

# Calls a definition's target. It ends within a few times the target's timeout, and raises nothing.
Call = Callable[[Definition, Event], Awaitable[Outcome]]
# The cursor of a feed consumer in another partition of a table, as its log has it; 0: not known.
CursorOf = Callable[[Table, int, str], int]


@dataclass(slots=True)
class Calls:
    """Of one trigger in this process. Times are 0 until there is one."""

    counts: Counter[str] = field(default_factory=Counter)
    reported: Counter[str] = field(default_factory=Counter)
    called_at: float = 0.0
    failed_at: float = 0.0
    last_error: str | None = None
    last_logged: str | None = None


@dataclass(slots=True)
class DeliveryContext:
    """`definitions` are by UUID. None: the control role has not told them since the start."""

    call: Call
    dead_letters: DeadLetterTables
    cursor_of: CursorOf
    clock: Clock
    definitions: dict[str, Definition] | None = None
