"""Seeds of the operator with its pools keep every promise, repeat, and find the known faults."""

import pytest

from simulation.operated.plan import CALM, FEATURES, draw
from simulation.operated.removed_fixes import FIXES
from simulation.operated.run import simulate
from simulation.operated.steps import KINDS
from simulation.product import removed_fixes
from simulation.product.plan import Plan, Step
from stator_operator.resources.custom_resources import RESOURCES

SEEDS_IN_CI, SEEDS = 1, 24


@pytest.mark.long
def test_every_promise_holds_for_all_kinds_through_a_rename_a_rewind_and_a_restore():
    features = tuple(each for each in FEATURES if each not in ("slow restarts", "own storage"))
    kinds = "restore_backup", "rename", "rewind", "restore_by_velero"
    steps = tuple(Step(each, 1, aim="3") for each in kinds)

    outcome = simulate(Plan(1, (3, 1), features, CALM, steps), is_verbose=True)

    assert outcome.failure == ""
    assert outcome.counts["operator killed"]
    journal = "\n".join(outcome.journal)
    assert [it.kind for it in RESOURCES if f"operator: PATCH {it.plural} " not in journal] == []


@pytest.mark.long
def test_a_restored_pool_gives_no_team_the_table_that_only_has_its_prefix():
    assert simulate(Plan(1, (3,), ("held table", "pool restore"), CALM, ())).failure == ""


@pytest.mark.long
@pytest.mark.thorough
def test_no_table_goes_to_the_pool_that_has_an_evicted_supervisors_address():
    steps = (Step("evict_supervisors", 1),)

    assert simulate(Plan(1, (3,), ("own storage",), CALM, steps)).failure == ""


@pytest.mark.long
@pytest.mark.parametrize(
    "seed",
    [pytest.param(it, marks=[pytest.mark.thorough] * (it >= SEEDS_IN_CI)) for it in range(SEEDS)],
)
def test_every_promise_holds_whatever_becomes_of_the_objects(seed):
    assert simulate(draw(seed)).failure == ""


@pytest.mark.long
@pytest.mark.thorough
def test_a_seed_repeats_exactly_in_another_process():
    words = "search", "--first=3", "--seeds=1", "--workers=1", "--journal=log"
    other = removed_fixes.run_module(removed_fixes.ROOT, *words, simulation="operated")

    assert simulate(draw(3)).fingerprint in other.stdout


def test_the_seeds_have_every_kind_of_step():
    assert {step.kind for seed in range(SEEDS) for step in draw(seed).steps} == set(KINDS)


@pytest.mark.parametrize("name", FIXES)
def test_a_fix_can_still_be_taken_out(name):
    for path, text in removed_fixes.edited_files(FIXES[name]).items():
        compile(text, path, "exec")


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.parametrize("name", FIXES)
def test_a_fault_is_found_when_its_fix_is_taken_out(name):
    assert removed_fixes.find(FIXES[name])
