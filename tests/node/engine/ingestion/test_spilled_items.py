"""Unsorted items become runs of bounded size, in which the last of each key wins."""

import io
import random

import pytest

from stator_core.engine.ingestion import sorted_runs
from stator_core.engine.partitions.state import place_key
from stator_node.engine.ingestion import spilled_items
from stator_node.engine.ingestion.spilled_items import SpilledItems, bucketed
from stator_node.features.encryption.scratch import EphemeralCipher
from support import virtual_hosts

SECRET = b"nobody may read this"


async def filled(places, cipher=None):
    files, last, chance = [], {}, random.Random(1)
    spilled = SpilledItems(9, lambda: files.append(io.BytesIO()) or files[-1], cipher)
    for number in range(300):
        key = place_key(9, chance.choice(places)) + b"%d" % chance.randrange(10)
        last[key] = key, SECRET + b"%d" % number, 1
        spilled.add_encoded(bucketed([last[key]]))
        await spilled.spill_if_due()
    return spilled, files[0], last


@pytest.fixture(autouse=True)
def _small(monkeypatch):
    monkeypatch.setattr(spilled_items, "HELD_BYTES", 500)


@pytest.mark.parametrize("places", [[5], [0, 2**56 - 1, 2**56, 2**63, 2**64 - 1]])
@pytest.mark.parametrize("cipher", [None, EphemeralCipher()])
def test_runs_are_small_and_sorted_also_if_all_items_have_one_hash(places, cipher):
    async def story():
        spilled, file, last = await filled(places, cipher)
        assert (SECRET in file.getvalue()) == (cipher is None)

        table = {}
        while run := await spilled.take_run(1000):
            items = [item for piece in run for item in sorted_runs.items_of(piece)]
            assert [key for key, _, _ in items] == sorted({key for key, _, _ in items})
            assert sum(piece.size for piece in run) < 1600
            table |= {item[0]: item for item in items}
        assert (table, file.closed, spilled.size) == (last, True, 0)

    virtual_hosts.run(story())


def test_a_flipped_byte_in_the_scratch_file_is_noticed():
    async def story():
        spilled, file, _ = await filled([5])
        file.getbuffer()[40] ^= 1
        with pytest.raises(OSError, match="does not hold what was written"):
            await spilled.take_run(1000)

    virtual_hosts.run(story())


@pytest.mark.parametrize("buckets", [256, 1024])
def test_runs_do_not_overlap_and_the_file_serves_again(buckets):
    async def story():
        spilled, chance = SpilledItems(9, io.BytesIO, None, buckets), random.Random(1)
        for _ in range(2):
            items = [(place_key(9, chance.getrandbits(64)), SECRET, 1) for _ in range(2000)]
            for at in range(0, len(items), 200):
                spilled.add_encoded(bucketed(items[at : at + 200], buckets))
                await spilled.spill_if_due()

            found, runs = [], 0
            while run := await spilled.take_run(5000):
                assert sum(piece.size for piece in run) <= 5000
                found += [item for piece in run for item in sorted_runs.items_of(piece)]
                runs += 1
            assert found == sorted(items) and runs < 25

    virtual_hosts.run(story())
