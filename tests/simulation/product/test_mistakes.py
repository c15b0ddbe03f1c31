"""With its fix taken out, a fault that deleted a sound table no longer loses an item for good."""

import pytest

from simulation.product import mistakes
from simulation.product.removed_fixes import FIXES, ROOT, edited_files, run_module, source_without

OLD_JOB, LAST_COPY = mistakes.STORIES
# The checks of evidence and of deletion protection, which would stop the deletion too.
FURTHER_EDITS = {
    OLD_JOB: [
        ("evidence/tables.py", " and not any(each.is_served for each in reported)", ""),
        ("evidence/tables.py", "check_unprotected(present)", "pass"),
        (
            "jobs/table_loader.py",
            "if table.deletion_protection:\n" + 20 * " ",
            "if False:\n" + 20 * " ",
        ),
    ],
    LAST_COPY: [],
}
CASES = [
    (OLD_JOB, "5"),
    (LAST_COPY, "1 1"),
    pytest.param(LAST_COPY, "1 3", marks=pytest.mark.thorough),
]


def all_guards(name):
    return FIXES[name]._replace(edits=FIXES[name].edits + FURTHER_EDITS[name])


def test_the_further_checks_can_still_be_taken_out():
    for path, text in edited_files(all_guards(OLD_JOB)).items():
        compile(text, path, "exec")


@pytest.mark.long
@pytest.mark.parametrize("name, sizes", CASES)
def test_a_table_that_is_deleted_by_mistake_comes_back_with_every_item(name, sizes):
    with source_without(all_guards(name)) as source:
        done = run_module(source, "mistakes", name, *sizes.split())

    assert done.stdout.strip() == mistakes.UNDELETED, done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.parametrize("name, sizes", CASES)
def test_the_whole_source_does_not_make_the_mistake(name, sizes):
    done = run_module(ROOT, "mistakes", name, *sizes.split())

    assert done.stdout.strip() == mistakes.SPARED, done.stdout + done.stderr
