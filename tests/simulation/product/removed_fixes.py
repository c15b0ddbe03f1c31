"""Proves the simulation's reach: it must find known faults, and planted ones.

Each fix is taken out of a temporary copy of the source, and ordinary seeds are searched there. A
fault counts as found if a seed fails with its `symptom` without the fix, and passes with the fix.
`having` only saves time, by skipping the plans that lack the features concerned. No seed is
recorded, because any change of the product changes what a seed does.

    PYTHONPATH=tests .venv/bin/python -m simulation.product.removed_fixes [NAME ...] [--first 0]
"""

import argparse
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
PACKAGES = ("core/stator_core", "node/stator_node", "operator/stator_operator")
SEEDS_MAX = 40
# The cheapest plans of each kind.
POOL = ("few steps", "pool", "no spare nodes", "no regions")
REGIONS = ("few steps", "one process", "regions", "no three regions")
LOSS = (*POOL, ">lose_two_copies", "no damaged survivor")
OF_LOST_NODES = (*LOSS, "no copied volumes")
OTHERS_MISSED = ("job", "backfill", "time to live", "undeletion")
AMID_A_COMMIT = (*OF_LOST_NODES, "missed commit", *(f"no missed {it}" for it in OTHERS_MISSED))
RECOVERED_WRONG = "a recovered table has a wrong item"
RESENDING = ("one process", "no regions", "deduplication")
MISSED_TABLES = (*POOL, "second gateway", ">miss_new_tables")
PLAIN_PUTS = ("no index", "no index of one key", "no expiring items", "no consumed capacity")
NO_PERIOD = ("kept_seconds", "kept_seconds=0")
SLOW_FILL = ("feed_batch_entries", "region_seconds")
EXPIRES_UNASKED = ("feeds/expiry_sweep.py", "and table.replication.peers:", "and False:")


class Fix(NamedTuple):
    """Each of `edits` is the end of a file's path, a text in it, and what replaces that."""

    symptom: str
    having: tuple[str, ...]
    edits: list[tuple[str, str, str]]
    simulation: str = "product"


FIXES = {
    "large-entry-stops-partition": Fix(
        "never ends|refused",
        (*POOL, ">large_item", "longest as JSON", "no largest escaped", "no snapshot_chunk_bytes"),
        [
            (
                "transport/connection.py",
                "        if size < FRAME_BYTES_MAX:\n            return frame_header(kind, size),",
                "        if True:\n            return FRAME_HEADER.pack(size + 1, kind),",
            ),
        ],
    ),
    "late-attempt-follows-refusal": Fix(
        "shows a wrong item",
        (*RESENDING, "no transact_write", "no batch_write"),
        [("transactions/remembered_writes.py", "if invocation.is_resent:", "if False:")],
    ),
    "token-belongs-to-its-table": Fix(
        "a token does not count once",
        (*POOL, ">reuse_a_token"),
        [("transactions/coordinator.py", "= bool(self._token_key)", "= False")],
    ),
    "late-batch-overwrites": Fix(
        "shows a wrong item",
        (*RESENDING, "batch_write"),
        [("transactions/deduplication.py", '{"BatchWriteItem": self._batch}', "{}")],
    ),
    "old-copy-denies-a-table": Fix(
        "a valid request is refused.*ResourceNotFound",
        MISSED_TABLES,
        [("routing/unknown_tables.py", "await self._read_catalog()", "pass")],
    ),
    "partition-denies-its-names-next-table": Fix(
        "a valid request is refused.*ResourceNotFound",
        MISSED_TABLES,
        [("cluster_client/partition_call.py", "in _BY_NAME and is_denial(error):", "in ():")],
    ),
    "deleted-table-takes-its-successors-write": Fix(
        "shows a wrong item",
        (*MISSED_TABLES, *PLAIN_PUTS, "no deduplication", "no kept_seconds"),
        [
            (
                "requests/item_requests.py",
                "= plain.put",
                "= PlainOperations(lambda: hosted.state.table, guard, executor, put).put",
            ),
        ],
    ),
    "deletion-lifts-deny": Fix(
        "Deny does not hold",
        ("few steps", "one process", "no regions", ">delete_table"),
        [("authorization/required.py", "holder_of_policy(self.deleted(), name, label) or ", "")],
    ),
    "deleted-key-keeps-nodes-unready": Fix(
        "keeps nodes unready",
        (*POOL, "encryption", ">destroy_key"),
        [
            ("storage_node/catching_up.py", "if is_awaited(hosted)", "if True"),
            ("storage_node/catching_up.py", " if it.partition_id not in keyless", ""),
        ],
    ),
    "restore-by-name-is-outdated": Fix(
        "gives an old state",
        ("few steps", "one process", "no regions", "recovery", "lose_region"),
        [("restore/sources.py", "if found and seconds is None and not is_live:", "if False:")],
    ),
    "second-init-overwrites-incarnation": Fix(
        "a pool is born twice",
        (*POOL, ">init_again"),
        [
            ("system_partition/giving_birth.py", "raise AlreadyBorn(name)", "pass"),
            ("requests/birth_requests.py", 'not in ("", birth.incarnation):', "is None:"),
        ],
    ),
    "restore-enters-serving-pool": Fix(
        "restored into one that serves",
        ("few steps", "one process", "no regions", "recovery", "lose_region"),
        [("restore/pool_restores.py", "if not audit_tables.is_of_audit(each)]", "if False]")],
    ),
    "new-index-misses-writes": Fix(
        "an index differs|a check has found damage",
        (
            *POOL,
            ">change_index",
            "no KEYS_ONLY",
            "bursts amid changes",
            "long moments",
            "NEW_IMAGE",
            "no NEW_AND_OLD_IMAGES",
            "no recovery",
            "no index",
            "no index of one key",
        ),
        [
            ("replicas/proposing.py", "(self.barrier or self.description)", "self.barrier"),
            (
                "replicas/proposing.py",
                "description = 0\n        self._hosted.commit.refuse_all()",
                "description = 0",
            ),
            ("requests/partition_requests.py", "if hosted.awaits_description:", "if False:"),
            ("feeds/index_entries.py", "if change.lacks_image:", "if False:"),
        ],
    ),
    "loss-amid-snapshot-ends-partition": Fix(
        "never ends",
        (
            *POOL,
            "crash_zone>lose_node@snapshot",
            "log_entries_kept",
            "snapshot_chunk_bytes",
            ">crash_zone",
        ),
        [
            ("raft/witness.py", "self.raft = self._start()", "pass"),
        ],
    ),
    "deny-is-held-back": Fix(
        "Deny does not hold",
        (
            *POOL,
            ">stall_partition",
            "no index",
            "no index of one key",
            "two partitions",
            "denials amid faults",
            "indexes amid faults",
        ),
        [
            ("supervisor/descriptions.py", 'status != "DELETING":  #', 'status == "ACTIVE":  #'),
            ("supervisor/descriptions.py", "self.send(present)", "self.send(record)"),
            ("supervisor/table_work.py", "= partial(self._is_outdated, record)", "= bool"),
            # A gateway's own copy of the catalog would have the Deny too.
            ("cluster_client/newest_descriptions.py", "if record is not None and", "if False and"),
        ],
    ),
    "cut-gateway-keeps-old-policies": Fix(
        "Deny does not hold",
        (*POOL, "second gateway", ">deny_beside_a_cut_gateway"),
        [("processes/gateway.py", "reader.ask_supervisor = remote.ask", "pass")],
    ),
    "copy-is-sent-before-its-commit": Fix(
        "uncommitted record",
        POOL,
        [("system_partition/epochs.py", "if waits:", "if False:")],
    ),
    "copy-is-shown-before-its-record": Fix(
        "ACTIVE and then CREATING",
        (*POOL, ">interrupt_a_creation"),
        [("model/tables/revisions.py", "return not copy.is_provisional and ", "return ")],
    ),
    "scrub-rebuilds-again-and-again": Fix(
        "more is repaired",
        (*POOL, ">damage_item", "scrub_seconds"),
        [
            ("supervisor/maintenance.py", "if index == last_index:", "if False:"),
            ("replicas/hosted_replica.py", "= self.scrubbed = None", "= None"),
        ],
    ),
    "damaged-leader-destroys-sound-replica": Fix(
        "costs .* a sound item",
        (*POOL, ">damage_last_copy"),
        [
            ("replicas/snapshots.py", "partition, since, receiver) > 0", "partition, 0) >= 0"),
            ("replicas/snapshots.py", "delete_data(before, None)", "delete_data(before, hosted)"),
        ],
    ),
    "restored-region-undoes-writes": Fix(
        "shows a wrong item",
        (*REGIONS, "replica", "recovery", "lose_region@", "no give_up_too_early"),
        [
            ("membership/joining.py", "if joiner.has_items is False or", "if True or"),
        ],
    ),
    "latest-restorable-time-falls": Fix(
        "restorable time has fallen",
        ("one process", "no regions", "recovery", "crash_everything@"),
        [
            ("timeline_maintenance.py", "known = not self.kept.whole_from", "known = True"),
            (
                "archive_manager.py",
                "await self._stored_windows.refresh(works, may_reuse=may_reuse)",
                "pass",
            ),
            (
                "archive_manager.py",
                "work = self._works.get(window.timeline) if window else None",
                "return window",
            ),
        ],
    ),
    "filling-replica-expires-items": Fix(
        "shows a wrong item",
        (
            *REGIONS,
            *SLOW_FILL,
            "expiring items",
            "no replica",
            ">add_replica",
            "add_replica>switch_time_to_live@fill",
        ),
        [
            EXPIRES_UNASKED,
            ("replicas/time_to_live.py", "return agreement is None or (", "return True or ("),
            (
                "replication/applying.py",
                "if stored and is_outdated_expiry",
                "if False and is_outdated_expiry",
            ),
        ],
    ),
    "source-is-lost-in-silence": Fix(
        "shows a wrong item",
        (*REGIONS, *SLOW_FILL, "add_replica>lose_region@fill"),
        [
            ("membership/incomplete.py", "return bool(full) and", "return False and"),
            ("membership/incomplete.py", "if was is State.FILLING and", "if False and"),
        ],
    ),
    "giving-up-deletes-last-copy": Fix(
        "the last copy is deleted",
        (*REGIONS, "remove_replica>lose_region@leaving"),
        [
            (
                "membership/deletion.py",
                "or not may_delete(",
                "or False and not may_delete(",
            )
        ],
    ),
    "expiry-by-replaced-setting": Fix(
        "shows a wrong item",
        (*REGIONS, "expiring items", ">switch_time_to_live_apart"),
        [
            EXPIRES_UNASKED,
            (
                "global_tables/replicated_writes.py",
                "if item_format.version_of(stored)[0] + 1 != write.version[0]:",
                "if not (history and 0 < head.ttl_version <= history[-1][0] < expired):",
            ),
        ],
    ),
    # No release had the following ones. They show that those features are really judged.
    "collection-awaits-no-backup": Fix(
        "a deleted table has no SYSTEM backup",
        ("few steps", "one process", "no regions", "recovery", ">delete_table", *NO_PERIOD),
        [
            (
                "tables/states.py",
                "awaited_partitions(kept) or last_backup",
                "awaited_partitions(kept)",
            )
        ],
    ),
    "collection-tears-a-transaction": Fix(
        "serial|shows a wrong item|a stream lacks a write",
        (*POOL, ">delete_primary_amid_locks", "no index", *NO_PERIOD),
        [
            (
                "supervisor/partition_words.py",
                "if not (lacking := deletion.ranges_without_word(deleted, self._held(deleted))):",
                "if True:",
            )
        ],
    ),
    "trigger-awaits-no-parent": Fix(
        "a trigger",
        (
            *POOL,
            "trigger",
            "outages amid deliveries",
            ">split",
            "bursts amid splits",
            "no index",
            "no index of one key",
            "NEW_IMAGE",
        ),
        [("delivery/deliverer.py", "if cursor < split.stamp else", "if False else")],
    ),
    "failed-call-counts-as-done": Fix(
        "a trigger",
        ("few steps", "one process", "trigger", "outages amid deliveries"),
        [("triggers/attempts.py", "if outcome.problem is None:", "if True:")],
    ),
    "recovery-ignores-unapplied-log": Fix(
        RECOVERED_WRONG,
        AMID_A_COMMIT,
        [("source/logs.py", 'if family in ("items", "transactions"):', "if False:")],
    ),
    "recovery-prefers-older-survivor": Fix(
        RECOVERED_WRONG,
        (*LOSS, "copied volumes"),
        [("quorum_recovery/sources.py", "(-held.logged_until,", "(held.logged_until,")],
    ),
    "recovery-rolls-back-committed-lock": Fix(
        RECOVERED_WRONG,
        (*AMID_A_COMMIT, "two partitions"),
        [("source/replicas.py", "end) if committed else ():", "end) if False else ():")],
    ),
    "seal-is-not-durable": Fix(
        "has lifted a seal",
        OF_LOST_NODES,
        [("source/seals.py", '[("meta", SOURCES_KEY, stored)]', "[]")],
    ),
    "recovery-keeps-time-to-live": Fix(
        "a recovered table has a time to live",
        (*LOSS, "expiring items"),
        [("quorum_recovery/copies.py", "changed(time_to_live=None, ", "changed(")],
    ),
    "index-is-active-early": Fix(
        "an index differs from its table, for it lacks",
        (*POOL, ">change_index", "backfill_seconds"),
        [("supervisor/table_work.py", "descriptions.has_filled(table, index) or", "True or")],
    ),
    "single-process-index-is-active-early": Fix(
        "an index differs from its table, for it lacks",
        ("few steps", "one process", "no regions", ">change_index", "backfill_seconds"),
        [("local/table_work.py", "table_status.index_backfilling(", "table_status.index_active(")],
    ),
    "restore-loses-a-batch": Fix(
        "a backup shows a wrong item",
        (*POOL, ">back_up_and_restore", "no files_from_bytes"),
        [("jobs/item_sinks.py", "yield items[:count]", "yield from ()")],
    ),
    "restore-skips-a-file": Fix(
        "a backup shows a wrong item",
        (*POOL, ">back_up_and_restore", "files_from_bytes"),
        [("ingestion/ingest_entries.py", "if await ingest_kept(", "if True or await ingest_kept(")],
    ),
}


def edited_files(fix):
    """Return the texts without the fix, by their paths below the root."""
    texts = {}
    for ending, old, new in fix.edits:
        found = (each for it in PACKAGES for each in (ROOT / it).rglob(ending.split("/")[-1]))
        (path,) = (each for each in found if each.match(ending))
        text = texts.get(name := path.relative_to(ROOT)) or path.read_text()
        assert text.count(old) == 1, f"{name} must contain this once: {old}"
        texts[name] = text.replace(old, new)
    return texts


@contextlib.contextmanager
def source_without(fix):
    with tempfile.TemporaryDirectory() as directory:
        for package in PACKAGES:
            shutil.copytree(ROOT / package, Path(directory, package))
        for name, text in edited_files(fix).items():
            Path(directory, name).write_text(text)
        yield Path(directory)


def run_module(source, name, *arguments, simulation="product"):
    """Run a module of a simulation with the packages of the directory `source`."""
    packages = ((source / each).parent for each in PACKAGES)
    path = os.pathsep.join(map(str, (*packages, ROOT / "tests", ROOT / "tests/operator")))
    command = [sys.executable, "-m", f"simulation.{simulation}.{name}", *arguments]
    environment = os.environ | {"PYTHONPATH": path}
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def _first_failure(fix, source, *options):
    """Returns a match of the seed and its failure."""
    options += "--workers=1", "--failures=1", "--shrink=0"
    done = run_module(source, "search", *options, simulation=fix.simulation)
    assert "CPU-minutes" in done.stdout, done.stderr
    return re.search(r"^seed (\d+) fails: .*", done.stdout, re.MULTILINE | re.DOTALL)


def find(fix, first=0, seeds=SEEDS_MAX):
    """Return the report of the seed that finds the fault, or None."""
    with source_without(fix) as source:
        wanted = f"--first={first}", f"--seeds={seeds}", f"--symptom={fix.symptom}"
        found = _first_failure(fix, source, *wanted, "--having", *fix.having)
    if found and (also := _first_failure(fix, ROOT, f"--first={found[1]}", "--seeds=1")):
        raise AssertionError(f"also with the fix, {also[0]}")
    return found and found[0]


def main(fixes=FIXES):
    parser = argparse.ArgumentParser(description="Take fixes out, and search for their faults.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(fixes)} (all)")
    parser.add_argument("--first", type=int, default=0, help="the first seed (0)")
    parser.add_argument("--seeds", type=int, default=SEEDS_MAX, help="for each fault, at most")
    options, missed = parser.parse_args(), 0
    for name in options.names or fixes:
        found = find(fixes[name], options.first, options.seeds)
        missed += found is None
        print(f"{name}: {found or 'not found'}", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
