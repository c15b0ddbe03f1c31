"""Copies of an export's file that begin in its middle, or find it other than its manifest says."""

import gzip
from types import SimpleNamespace

import orjson
import pytest

from stator_core.features.migration.exports import FILES, SUMMARY
from stator_core.features.migration.failure import MigrationFailed, NeedsDecision
from stator_core.features.migration.progress import Part
from stator_node.features.migration import export_files
from stator_node.features.migration.endpoint import Stop
from support.one_node import item, table_body

ITEMS = [item(name) for name in "abcde"]
SOURCE = SimpleNamespace(stop=Stop(), patiently=lambda _, send: send())


def export_in(folder, listed=5):
    summary = dict.fromkeys(("exportArn", "tableArn", "tableId"), "") | {"itemCount": listed}
    summary |= {"exportTime": "2030-01-01T00:00:00Z", "outputFormat": "DYNAMODB_JSON"}
    (folder / SUMMARY).write_bytes(orjson.dumps(summary))
    (folder / FILES).write_bytes(orjson.dumps({"dataFileS3Key": "a.gz", "itemCount": listed}))
    (folder / "data").mkdir()
    lines = b"\n".join(orjson.dumps({"Item": each}) for each in ITEMS)
    (folder / "data/a.gz").write_bytes(gzip.compress(lines))
    return export_files.ExportFiles(str(folder / SUMMARY), SOURCE, None)


def test_a_copy_goes_on_with_the_page_that_has_failed(tmp_path, monkeypatch):
    monkeypatch.setattr(export_files, "CHUNK_BYTES", 10)  # So a page has two items.
    files, parts, written = export_in(tmp_path), [Part()], []

    def put_once(page):
        if written:
            raise MigrationFailed("the target is away")
        written.extend(page)

    with pytest.raises(MigrationFailed, match="away"):
        files.copy(parts, table_body(), SimpleNamespace(put=put_once), 0)
    assert parts == [Part(2)]

    files.copy(parts, table_body(), SimpleNamespace(put=written.extend), 0)
    assert (written, parts) == (ITEMS, [Part(5, is_done=True)])


@pytest.mark.parametrize("listed", [4, 6])
def test_a_file_with_another_number_of_items_than_listed_is_refused(tmp_path, listed):
    with pytest.raises(NeedsDecision, match=f"has 5 items, and the manifest says {listed}"):
        export_in(tmp_path, listed).copy([Part()], table_body(), None, 0)


def test_a_missing_file_is_named(tmp_path):
    files = export_in(tmp_path)
    (tmp_path / "data/a.gz").unlink()

    with pytest.raises(MigrationFailed, match=r"cannot read .*data/a\.gz: No such file"):
        files.copy([Part()], table_body(), None, 0)
