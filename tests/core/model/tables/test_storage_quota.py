"""The mark of a team at its quota is stored, and limits only a table that serves."""

from stator_core.model.tables.table import from_json, to_json
from support.access.kept_tables import kept


def test_a_marked_table_takes_no_write_by_a_fast_path():
    deleted = from_json(to_json(kept().changed(has_quota_mark=True)))
    table = deleted.changed(status="ACTIVE")

    assert (deleted.is_over_quota, table.is_over_quota) == (False, True)
    assert (table.is_plain, table.has_only_feed) == (False, False)
