"""Writes a batch as one object into a bucket of the process's object store, as an export would.

So the endpoint and the credentials are the store's, and the archive's prefix is closed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Final

from stator_core.features.triggers import outcomes, s3
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Target
from stator_node.engine.object_store.bucket import Store, StoreFailed
from stator_node.features.triggers.delivery.context import Confirm
from stator_node.features.triggers.targets.credentials import AUTHORITY

NO_STORE: Final = "This process has no object store: give all processes --archive"


def target_of(url: str, secrets: Mapping[str, str]) -> Target:
    """Return the target of a bucket's URL. Raises ValueError, whose text shows no secret."""
    s3.destination_of(url)
    if AUTHORITY in secrets:
        raise ValueError("a bucket takes no authority of its own: it is one of the object store")
    return Target(url, "s3")


async def upload(
    store: Store | None, target: Target, event: Event, confirm: Confirm | None, now: float
) -> Outcome:
    """Upload the records as one object. Raises what `confirm` raises.

    No failure of the store is a record's fault, so each is waited out.
    """
    if store is None:
        return outcomes.failed(NO_STORE, is_away=True)
    if event.is_bare:  # An alarm's event would be no line that the prefix's readers know.
        return outcomes.failed("A bucket takes only a table's records")
    to = s3.destination_of(target.url)
    name, content = await asyncio.to_thread(s3.object_of, to.prefix, event.records, now)
    try:
        bucket = await asyncio.to_thread(store.bucket, to.bucket)  # The first imports obstore.
        if confirm is not None:
            await confirm()
        async with asyncio.timeout(target.timeout_seconds):
            await bucket.upload(name, content)
    except StoreFailed as error:
        return outcomes.failed(f"The object store takes no object: {error}", is_away=True)
    except TimeoutError:
        late = f"The object store has not answered in {target.timeout_seconds:g} s"
        return outcomes.failed(late, is_away=True)
    return Outcome(len(event.records))
