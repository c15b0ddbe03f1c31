"""What the deliverers of one process share."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Final, Protocol

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition
from stator_core.model.tables.table import Table
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.features.triggers.turns.taking import Turns
from stator_node.interfaces import Clock

OBJECTS_AT_ONCE: Final = 4

Confirm = Callable[[], Awaitable[None]]
# The cursor of a feed consumer in another partition of a table, as its log has it; 0: not known.
CursorOf = Callable[[Table, int, str], int]


class Call(Protocol):
    async def __call__(
        self, definition: Definition, event: Event, confirm: Confirm | None = None, /
    ) -> Outcome:
        """Call a definition's target, in bounded time.

        `confirm` is awaited before each request leaves. Only its NotLeading is raised.
        """


@dataclass(slots=True)
class Calls:
    """The state of one trigger's calls in this process. Times are 0 until there is a call.

    A partition holds `objects` while it has an object for a bucket in memory. Memory therefore
    grows neither with the number of partitions nor while the store is unavailable.
    """

    counts: Counter[str] = field(default_factory=Counter)
    reported: Counter[str] = field(default_factory=Counter)
    called_at: float = 0.0
    failed_at: float = 0.0
    last_error: str | None = None
    last_logged: str | None = None
    logged_at: float = 0.0  # by the loop's time
    objects: asyncio.Semaphore = field(default_factory=partial(asyncio.Semaphore, OBJECTS_AT_ONCE))


@dataclass(slots=True)
class DeliveryContext:
    """What deliverers share.

    `definitions` are by UUID, and None until the control role sends them.
    """

    call: Call
    dead_letters: DeadLetterTables
    cursor_of: CursorOf
    clock: Clock
    turns: Turns
    definitions: dict[str, Definition] | None = None
