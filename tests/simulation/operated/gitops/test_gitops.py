"""Three clusters that follow Git keep every promise, on drawn days and on those that lost data."""

import pytest

from simulation.operated.gitops import steps, stories
from simulation.operated.gitops.plan import SHORT_DAY, SLOW_LINKS, draw
from simulation.operated.gitops.removed_fixes import FIXES
from simulation.operated.gitops.run import simulate
from simulation.product import removed_fixes
from simulation.product.plan import Plan, Step

SEEDS_IN_CI, SEEDS = 10, 100
FEATURES = {
    "table_is_pruned_while_it_is_strong_and_then_kept": ("strong",),
    "lost_region_is_replaced_while_a_cluster_is_late": ("three replicas",),
}


@pytest.mark.long
@pytest.mark.parametrize("story", stories.KINDS)
def test_every_promise_holds_on_a_day_that_once_lost_data(story):
    limits = SLOW_LINKS | (SHORT_DAY if "day_behind" in story else {})
    plan = Plan(1, (1, 1, 1), FEATURES.get(story, ()), limits, (Step(story, 1),))

    assert simulate(plan).failure == ""


@pytest.mark.long
@pytest.mark.parametrize(
    "seed",
    [pytest.param(it, marks=[pytest.mark.thorough] * (it >= SEEDS_IN_CI)) for it in range(SEEDS)],
)
def test_every_promise_holds_whenever_a_cluster_gets_a_commit(seed):
    assert simulate(draw(seed)).failure == ""


@pytest.mark.long
def test_a_seed_repeats_exactly_in_another_process():
    words = "search", "--first=1", "--seeds=1", "--workers=1", "--journal=log"
    other = removed_fixes.run_module(removed_fixes.ROOT, *words, simulation="operated.gitops")

    assert simulate(draw(1)).fingerprint in other.stdout


def test_the_seeds_have_every_kind_of_step():
    assert {step.kind for seed in range(SEEDS) for step in draw(seed).steps} == set(steps.KINDS)


@pytest.mark.parametrize("name", FIXES)
def test_a_fix_can_still_be_taken_out(name):
    for path, text in removed_fixes.edited_files(FIXES[name]).items():
        compile(text, path, "exec")


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.parametrize("name", FIXES)
def test_a_fault_is_found_when_its_fix_is_taken_out(name):
    assert removed_fixes.find(FIXES[name])
