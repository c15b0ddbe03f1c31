"""Seeds of the whole product keep every promise, repeat exactly, and find the known faults."""

import asyncio
import contextlib
import itertools
import os
import subprocess
import sys
import weakref
from dataclasses import replace

import pytest

from simulation.product import removed_fixes
from simulation.product.plan import Plan, Step, draw, plans_having
from simulation.product.run import Run, simulate
from simulation.product.shrinking import shrink
from simulation.product.steps.kinds import KINDS
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.replicated_store import ReplicatedStore

# A plan that `make search` has shrunk is kept in this form.
SMALL = Plan(
    1, (3,), ("index", "transact_write"), {}, (Step("split", 1), Step("crash", 2, aim="split"))
)


def test_a_pool_keeps_every_promise_through_a_crash_amid_a_split():
    outcome = simulate(SMALL)

    assert outcome.failure == ""
    assert outcome.counts["crash", "(split)"] and outcome.counts["history linearizable"]


@pytest.mark.long
def test_an_encrypted_index_of_one_key_keeps_every_promise_through_splits_a_move_and_a_crash():
    steps = Step("drain", 1), Step("split_index", 2), Step("crash", 3, aim="split")
    outcome = simulate(Plan(1, (3,), ("index of one key", "encryption"), {}, steps))

    assert outcome.failure == ""
    assert outcome.counts["index cut at keys"]


@pytest.mark.long
def test_a_global_table_keeps_every_promise_while_links_compete_for_compression():
    limits = {"link_streams": 3, "stream_sweep_seconds": 0.3}
    features, steps = ("replica", "index", "some plain links"), (Step("burst", 1), Step("crash", 2))

    assert simulate(Plan(1, (3, 1), features, limits, steps)).failure == ""


@pytest.mark.long
def test_a_supervisor_lives_on_if_the_control_store_refuses_a_new_pools_first_record(monkeypatch):
    def refuse(*_, **__):
        monkeypatch.undo()
        raise StoreAway("no majority")

    monkeypatch.setattr(ReplicatedStore, "write", refuse)
    outcome = simulate(Plan(1, (3,), (), {}, (Step("crash", 1),)))

    assert "stands for election again" in str(outcome.journal)
    assert outcome.failure == ""


@pytest.mark.long
def test_a_gateway_that_has_missed_a_names_next_table_keeps_every_promise():
    features = ("second gateway", "transact_write", "update", "eventual_get")
    outcome = simulate(Plan(1, (3,), features, {}, (Step("miss_new_tables", 1),)))

    assert outcome.failure == ""
    assert outcome.counts["name used again"]


@pytest.mark.long
def test_a_deny_holds_at_a_gateway_that_reaches_only_the_supervisors():
    steps = (Step("deny_beside_a_cut_gateway", 1),)
    outcome = simulate(Plan(1, (3,), ("second gateway",), {}, steps))

    assert outcome.failure == ""
    assert not outcome.counts["refused deny_beside_a_cut_gateway"]


@pytest.mark.long
def test_an_outdated_replica_keeps_its_items_beside_a_damaged_leader():
    limits = {"log_entries_kept": 0, "compact_every": 1}
    outcome = simulate(Plan(1, (3,), ("encryption",), limits, (Step("damage_last_copy", 1),)))

    assert outcome.failure == ""
    assert outcome.counts["sound item outlasts a damaged leader"]
    assert "the repair waits until" in str(outcome.journal)


@pytest.mark.long
def test_nodes_become_ready_although_a_table_was_deleted_after_its_key():
    outcome = simulate(Plan(1, (3,), ("encryption",), {}, (Step("destroy_key", 7299),)))

    assert outcome.failure == ""
    assert outcome.counts["keyless table purged"] == 1


@pytest.mark.long
def test_a_replica_keeps_every_promise_through_a_start_without_its_regions():
    steps = (Step("start_without_regions", 1),)
    outcome = simulate(Plan(1, (1, 1), ("replica", "expiring items"), {}, steps))

    assert outcome.failure == ""
    assert "without Regions its changes wait here" in str(outcome.journal)


@pytest.mark.long
def test_a_table_that_is_deleted_after_its_key_leaves_its_recovery_window():
    outcome = simulate(Plan(1, (1,), ("encryption", "recovery"), {}, (Step("destroy_key", 7299),)))

    assert outcome.failure == ""
    assert outcome.counts["keyless table archived"] == 1


@pytest.mark.long
def test_a_table_that_loses_its_key_before_a_restorable_time_leaves_the_archive_with_its_window():
    steps = Step("store_outage", 711), Step("destroy_key", 7299)
    outcome = simulate(Plan(1, (1,), ("encryption", "recovery", "teardown"), {}, steps))

    assert outcome.failure == ""
    assert outcome.counts["window without a backup ended"] == 1


@pytest.mark.long
def test_a_table_whose_key_is_destroyed_gets_no_replica_and_no_recovery():
    outcome = simulate(Plan(1, (1, 1), ("encryption",), {}, (Step("destroy_key", 7299),)))

    assert outcome.failure == ""
    assert outcome.counts["copy asked for without a key"] == 2


@pytest.mark.long
def test_a_trigger_gets_all_records_although_its_groups_were_changed_back_during_a_call():
    outcome = simulate(Plan(2, (1,), ("NEW_IMAGE",), {}, (Step("regroup_amid_a_call", 1),)))

    assert outcome.failure == ""


@pytest.mark.long
def test_a_trigger_gets_all_existing_items_although_a_split_follows_its_streams_end():
    outcome = simulate(Plan(1, (3,), (), {}, (Step("split_after_a_streams_end", 1),)))

    assert outcome.failure == ""


@pytest.mark.long
def test_a_window_that_has_begun_to_move_is_exact_in_its_oldest_second():
    outcome = simulate(Plan(1, (1,), (), {}, (Step("switch_recovery", 1),)))

    assert outcome.failure == ""
    assert outcome.counts["oldest second exported"]


@pytest.mark.long
def test_a_deleted_tables_stream_has_a_transaction_whose_locks_outlasted_its_gateway():
    outcome = simulate(Plan(1, (3,), ("NEW_IMAGE",), {}, (Step("end_stream_amid_locks", 6),)))

    assert outcome.failure == ""
    assert outcome.counts["request transact_in_two_tables"] and outcome.counts["step delete_table"]


@pytest.mark.long
def test_a_transaction_outlasts_the_deletion_of_its_primary_while_that_has_no_leader():
    outcome = simulate(
        Plan(1, (3,), (), {"kept_seconds": 0}, (Step("delete_primary_amid_locks", 6),))
    )

    assert outcome.failure == ""
    assert outcome.counts["request transact_in_two_tables"] and outcome.counts["step delete_table"]


@pytest.mark.long
def test_an_import_keeps_to_its_listing_through_a_restart():
    outcome = simulate(Plan(1, (1,), (), {}, (Step("import_through_a_restart", 1),)))

    assert outcome.failure == ""
    assert outcome.counts["step crash_everything"]


@pytest.mark.long
def test_a_scaling_policy_an_alarm_and_a_session_work_through_a_crash():
    kinds = "scale_by_policy", "raise_alarm", "use_session"
    steps = *(Step(each, 1) for each in kinds), Step("crash", 2, pause=1.5)
    outcome = simulate(Plan(1, (1,), ("services",), {}, steps))

    assert outcome.failure == ""
    assert all(outcome.counts[f"step {each}"] for each in kinds)


@pytest.mark.long
@pytest.mark.parametrize(
    "regions, first, second",
    [
        ((1, 1, 1), "lose_region", "give_up_too_early"),
        ((1, 1), "give_up_too_early", "lose_region"),
        ((3, 1), "lose_two_copies", "give_up_too_early"),
    ],
)
def test_every_promise_holds_while_two_disasters_overlap(regions, first, second):
    steps = Step("add_replica", 1, pause=2), Step(first, 1, pause=2), Step(second, 5, pause=0.2)
    outcome = simulate(Plan(1, regions, ("replica", "get", "delete"), {}, steps))

    assert outcome.failure == ""
    assert outcome.counts["overlapping disasters"]


@pytest.mark.long
@pytest.mark.parametrize(
    "steps, event",
    [
        ((Step("add_two_replicas", 1), Step("lose_region", 7, 6, "fill")), "is incomplete"),
        ((Step("create_strong_table", 1), Step("lose_region", 5, aim="joining")), "again (Kept"),
        ((Step("give_up_all_others", 1),), "is not replicated with"),
    ],
)
def test_a_region_that_has_missed_news_of_two_others_keeps_every_promise(steps, event):
    outcome = simulate(Plan(1, (1, 1, 1), ("get", "delete"), {"feed_batch_entries": 3}, steps))

    assert outcome.failure == ""
    assert event in str(outcome.journal)


@pytest.mark.long
def test_a_deny_holds_after_a_renaming_and_when_another_region_is_asked():
    steps = Step("deny", 1), Step("deny_from_elsewhere", 1)
    outcome = simulate(Plan(1, (1, 1), (), {}, steps))

    assert outcome.failure == ""
    assert outcome.counts["Deny held elsewhere"]


def test_every_promise_holds_for_the_whole_product(product_seed):
    assert simulate(draw(product_seed)).failure == ""


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.parametrize("seed", [1, 8])
def test_a_seed_repeats_exactly_in_other_processes(seed):
    command = [sys.executable, "-m", "simulation.product.search", f"--first={seed}", "--seeds=1"]
    fingerprint = simulate(draw(seed)).fingerprint

    for hash_seed in "12":
        added = {"PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(removed_fixes.ROOT / "tests")}
        journal = subprocess.check_output([*command, "--journal=log"], env=os.environ | added)
        assert fingerprint in journal.decode()


def test_a_run_leaves_memory_at_its_end():
    """Otherwise a long search spends most of its time on collecting garbage."""
    runs = weakref.WeakSet()

    def noted(*arguments):
        runs.add(run := Run(*arguments))
        return run

    with contextlib.closing(asyncio.new_event_loop()) as loop:
        asyncio.set_event_loop(loop)

        assert simulate(Plan(1, (1,)), kind=noted).failure == ""
        assert not runs


@pytest.mark.long
def test_a_seed_has_the_same_history_on_rocksdb():
    steps = Step("change_index", 1), Step("crash_everything", 2, pause=0.3), Step("burst", 3)
    plan = Plan(1, (1,), ("index", "transact_write", "query", "delete"), {}, steps)

    in_memory, real = simulate(plan), simulate(replace(plan, features=(*plan.features, "rocksdb")))

    assert real.failure == ""
    assert real.fingerprint == in_memory.fingerprint


def test_plans_have_every_kind_of_step_and_can_be_pasted():
    missing, seeds = set(KINDS), iter(range(1_000))
    while missing and (seed := next(seeds, None)) is not None:
        missing -= {step.kind for step in draw(seed).steps}

    assert not missing
    assert eval(repr(draw(0))) == draw(0)


def test_the_shortcut_to_plans_with_traits_skips_none_of_them():
    traits = "crash@", "no split", "no cache", "log_entries_kept", "burst"
    fitting = [plan for plan in map(draw, range(150)) if plan.has(traits)]

    assert fitting and fitting == list(itertools.islice(plans_having(traits), len(fitting)))


def test_a_plan_shrinks_to_what_its_failure_needs():
    needed = "pool", "split", "crash", "cache"
    plan = next(plans_having([*needed, "spare nodes"]))

    shrunk = shrink(plan, lambda it: it.has(needed))

    assert sorted(step.kind for step in shrunk.steps) == ["crash", "split"]
    assert (shrunk.regions, shrunk.features, shrunk.limits) == ((3,), ("cache",), {})


@pytest.mark.parametrize("name", removed_fixes.FIXES)
def test_a_fix_can_still_be_taken_out(name):
    for path, text in removed_fixes.edited_files(removed_fixes.FIXES[name]).items():
        compile(text, path, "exec")


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.parametrize("name", removed_fixes.FIXES)
def test_a_fault_is_found_when_its_fix_is_taken_out(name):
    assert removed_fixes.find(removed_fixes.FIXES[name])


@pytest.mark.long
@pytest.mark.thorough
def test_a_pool_of_nine_nodes_keeps_every_promise_through_drains_and_losses():
    steps = Step("drain", 1), Step("crash", 2, aim="split"), Step("lose_node", 3), Step("drain", 4)

    assert simulate(replace(SMALL, regions=(9,), steps=(Step("split", 5), *steps))).failure == ""
