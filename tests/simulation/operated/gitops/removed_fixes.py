"""Three clusters that follow Git must find faults that are planted by removing their fixes.

This works as `simulation.product.removed_fixes` does:

    PYTHONPATH=tests .venv/bin/python -m simulation.operated.gitops.removed_fixes [NAME ...]
"""

import sys

from simulation.product import removed_fixes


def _fix(symptom, having, *edits):
    return removed_fixes.Fix(symptom, having, list(edits), "operated.gitops")


FIXES = {
    "mirrored-value-counts-as-edit": _fix(
        "a table changes unasked",
        (">change_by_client",),
        ("specs/edits.py", "(known.body, body, claim.mirrored)", "(known.body, body, {})"),
    ),
    "waiting-deletion-takes-last-copy": _fix(
        "a table is gone",
        ("no strong", ">lose_region"),
        ("membership/deletion.py", "all_go and LOST_COPY not in table.marks", "all_go"),
        ("membership/deletion.py", "if table.replication is None and (", "if False and ("),
    ),
    "leaving-regions-hand-nothing-over": _fix(
        "a write stays",
        ("no strong", "no three replicas", ">remove_global_table"),
        ("membership/membership.py", "all(member.key in received for member in partners)", "True"),
    ),
    "leftover-gives-up-replacement": _fix(
        "a replica is given up",
        ("no strong", ">lose_region"),
        (
            "membership/removal.py",
            "table_ids.get(member.region) == member.table_id",
            "table_ids.get(member.region)",
        ),
    ),
}

if __name__ == "__main__":
    sys.exit(removed_fixes.main(FIXES))
