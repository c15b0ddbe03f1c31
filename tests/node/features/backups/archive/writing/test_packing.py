"""A large segment or bundle is encoded in steps, between which the loop serves clients."""

import asyncio

from stator_core.features.backups.archive import bundles
from stator_node.features.backups.archive.writing.bundle_writer import BundleWriter
from stator_node.memory import MemoryItemStore
from support.backups.memory_store import MemoryBucket
from support.backups.scripted_archive import LINE, change, cover
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_large_bundle_is_whole_and_takes_many_iterations_of_the_loop():
    archive, iterations = MemoryBucket(), 0
    writer = BundleWriter(archive, MemoryItemStore(), lambda _: asyncio.sleep(0), lambda: [LINE])
    parts = [bundles.Part(LINE, cover(0, 5), it, 0, (change(it),) * 15_000) for it in (1, 2)]
    for part in parts:
        writer.add(LINE, part, has_changes=True)

    flushing = asyncio.create_task(writer.flush(may_write=True))
    while not flushing.done():
        iterations += await asyncio.sleep(0, 1)

    assert iterations > 30
    assert bundles.read_bundle(*archive.objects.popitem()).parts == parts
