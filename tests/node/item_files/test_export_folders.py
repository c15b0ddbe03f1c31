"""The files of an export are those of its manifest, and lie in its folder."""

import pytest

from stator_node.item_files.export_folders import data_files
from stator_node.item_files.rows import Unreadable


def export(root, name, *lines):
    manifest = root / "AWSDynamoDB" / name / "manifest-files.json"
    manifest.parent.mkdir(parents=True)
    manifest.write_text("\n".join(lines))
    return manifest


def test_a_missing_file_is_listed_and_an_empty_one_is_not(tmp_path):
    manifest = export(
        tmp_path,
        "a",
        '{"itemCount": 1, "dataFileS3Key": "../../one.gz"}',
        "",
        '{"itemCount": 0, "dataFileS3Key": "none.gz"}',
    )

    for path in (manifest, *manifest.parents[:3]):
        assert data_files(path) == [manifest.parent / "data" / "one.gz"]


@pytest.mark.parametrize(
    "names, said", [("", "no finished export"), ("ab", "2 exports"), ("a", "Line 1 of")]
)
def test_nothing_is_guessed(tmp_path, names, said):
    for name in names:
        export(tmp_path, name, '{"itemCount": 1}')

    with pytest.raises(Unreadable, match=said):
        data_files(tmp_path)


def test_a_manifest_may_have_a_byte_order_mark(tmp_path):
    manifest = export(tmp_path, "a")
    manifest.write_text('{"itemCount": 1, "dataFileS3Key": "one.gz"}\r\n', "utf-16")

    assert data_files(manifest) == [manifest.parent / "data" / "one.gz"]
