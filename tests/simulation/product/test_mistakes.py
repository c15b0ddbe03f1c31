"""With its fix taken out, a fault that deleted a sound table no longer loses an item for good."""

import pytest

from simulation.product import mistakes
from simulation.product.removed_fixes import FIXES, ROOT, run_module, source_without

pytestmark = pytest.mark.long
SIZES = ["1 1", pytest.param("1 3", marks=pytest.mark.thorough)]


@pytest.mark.parametrize("sizes", SIZES)
def test_a_table_that_is_deleted_by_mistake_comes_back_with_every_item(sizes):
    with source_without(FIXES["giving-up-deletes-last-copy"]) as source:
        done = run_module(source, "mistakes", *sizes.split())

    assert done.stdout.strip() == mistakes.UNDELETED, done.stdout + done.stderr


@pytest.mark.thorough
@pytest.mark.parametrize("sizes", SIZES)
def test_the_whole_source_does_not_make_the_mistake(sizes):
    done = run_module(ROOT, "mistakes", *sizes.split())

    assert done.stdout.strip() == mistakes.SPARED, done.stdout + done.stderr
