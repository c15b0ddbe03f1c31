"""The operator's simulation must find faults that are planted by removing their fixes.

This works as `simulation.product.removed_fixes` does:

    PYTHONPATH=tests .venv/bin/python -m simulation.operated.removed_fixes [NAME ...] [--first 0]
"""

import sys

from simulation.product import removed_fixes

CHEAP = ("few steps", "no regions", "no access", "no Cache", "no ScheduledExport", "no Rehearsal")
GONE = "a table is gone"
RECORDS = "stator_operator/object_records.py"


def _fix(symptom, having, *edits):
    return removed_fixes.Fix(symptom, (*CHEAP, *having), list(edits), "operated")


FIXES = {
    "rename-empties-table": _fix(
        GONE,
        ("no own storage", "rename>rename@"),
        ("tables/plan.py", "if successor := _successor(observed):", "if successor := None:"),
    ),
    "restored-backup-is-taken-again": _fix(
        "finished work is repeated",
        ("no own storage", "no Trigger", "Backup", ">restore_by_velero"),
        (RECORDS, "record = await self._bind(pool, key, sighting)", "record = None"),
        (RECORDS, "digest, claimed_identity(body),", 'digest, "",'),
        ("backups/backup_plan.py", "if arn_of(body) or not", "if True or not"),
    ),
    "prefix-hands-table-to-team": _fix(
        "a table changes hands",
        ("no own storage", "held table"),
        ("teams/sharing.py", 'if said["owner"] is not None:', "if False:"),
    ),
    "restored-table-loses-own-pool": _fix(
        "NameTaken",
        ("own storage", ">restore_by_velero"),
        ("tables/own_pools.py", "return is_ours and ", "return False and "),
    ),
    "edits-are-ignored-after-rewind": _fix(
        "Ready is not true",
        ("no own storage", "edit>rewind@"),
        (
            "stator_operator/tables/revisions.py",
            "(entry.object_uid, entry.generation) != (table.uid, table.generation)",
            "entry.object_uid != table.uid or entry.generation < table.generation",
        ),
        ("stator_operator/tables/revisions.py", "holder.digest == table.digest and ", ""),
    ),
    "rewind-gives-up-needed-nodes": _fix(
        "a node that a partition needs is given up",
        ("no own storage", "scale_out>rewind@"),
        ("planning/replacement.py", " or node.needed or", " or"),
        ("planning/replacement.py", " and not (node.replicas or observed.unseen_kept)", ""),
    ),
    "drain-deletes-sound-volume": _fix(
        "a sound volume is deleted",
        ("no own storage", ">drain"),
        ("pools/evidence.py", "or pod.is_to_be_replaced:", "or pod.cut_off_seconds:"),
    ),
    "trigger-misses-changes-between-streams": _fix(
        "skipped",
        ("no own storage", ">change_stream_under_trigger"),
        ("tables/table.py", "return is_followed and ", "return False and "),
    ),
}

if __name__ == "__main__":
    sys.exit(removed_fixes.main(FIXES))
