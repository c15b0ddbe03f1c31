"""Templates on a disk: the examples, as Windows saves them, and past the limits."""

from __future__ import annotations

import pytest

from stator_core.located import FileRefused
from stator_node.features.templates import files, texts
from stator_node.features.templates.settings import TemplateSettings
from support.templates import EVERY_KIND, EXAMPLES, load, table, table_names, write


def tables_of(path):
    return files.template_of(TemplateSettings((path,)), "us-east-1", "111122223333").tables


@pytest.mark.parametrize("example", EVERY_KIND)
def test_each_example_has_its_tables(example):
    assert [each.name for each in tables_of(EXAMPLES / example)] == EVERY_KIND[example]


@pytest.mark.parametrize("example", ["cloudformation.yaml", "describe-table.json"])
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_means_the_same(tmp_path, example, encoding):
    saved = tmp_path / "saved.txt"
    saved.write_text((EXAMPLES / example).read_text(), encoding, newline="\r\n")

    assert [it.body for it in tables_of(saved)] == [it.body for it in tables_of(EXAMPLES / example)]


@pytest.mark.parametrize(
    "text, said",
    [
        ("#" * (texts.FILE_BYTES_MAX + 1), "is larger than 4 MiB"),
        ("[" * 66 + "]" * 66, "nested deeper than 64 levels"),
        ("a: &a x\nb: [" + "*a, " * 1001 + "]", "line 2: more than 1000 aliases"),
        (
            "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(30)),
            "counting what aliases stand for",
        ),
    ],
    ids=["size", "depth", "aliases", "expansion"],
)
def test_a_file_past_a_limit_is_refused(tmp_path, text, said):
    (tmp_path / "large.yaml").write_text(text)

    with pytest.raises(FileRefused, match=said):
        tables_of(tmp_path / "large.yaml")


def test_a_stack_of_the_cdk_has_its_files_name_and_another_may_be_empty(tmp_path):
    (tmp_path / "Shop.template.json").write_text(table("TableName: !Ref AWS::StackName"))
    (tmp_path / "Empty.template.json").write_text('{"Parameters": {}}')

    assert [each.name for each in tables_of(tmp_path)] == ["Shop"]


def test_a_missing_file_and_another_folder_are_refused(tmp_path):
    with pytest.raises(FileRefused, match="absent: there is no such file"):
        tables_of(tmp_path / "absent")
    with pytest.raises(FileRefused, match="name a file in it"):
        tables_of(tmp_path)


def test_a_stage_of_the_cdk_is_named_since_its_tables_are_not_made(tmp_path):
    (tmp_path / "Pipeline.template.json").write_text(table())
    (stage := tmp_path / "assembly-Dev").mkdir()
    (stage / "DevShop.template.json").write_text(table(name="Staged"))

    found = files.template_of(TemplateSettings((tmp_path,)), "us-east-1", "111122223333")

    assert found.notes == [f"{stage} is a stage, and is passed over; name it to get its tables"]
    assert [each.name for each in tables_of(stage)] == ["Staged"]


def test_a_program_is_refused_with_the_command_that_makes_a_template_of_it(tmp_path):
    (tmp_path / "serverless.ts").write_text("module.exports = {\n  service: 'shop',\n};")

    with pytest.raises(FileRefused, match=r"is code, which is not run.*serverless print"):
        tables_of(tmp_path / "serverless.ts")


def test_the_last_of_two_equal_keys_wins_except_in_kubernetes_objects(tmp_path):
    merges = "<<: {TableClass: STANDARD}", "<<: {DeletionProtectionEnabled: true}"
    twice = table("TableName: first", "TableName: last", *merges)
    write(tmp_path, {"twice.yaml": twice, "objects.yaml": "apiVersion: v1\nkind: Table\n" * 2})

    found = load(tmp_path / "twice.yaml")

    assert table_names(found) == ["last"]
    assert found.tables[0].body.keys() >= {"TableClass", "DeletionProtectionEnabled"}
    (warning,) = found.warnings
    assert warning.endswith("line 9: TableName is in line 8 already; the last one is used")
    with pytest.raises(FileRefused, match="is a --- missing"):
        load(tmp_path / "objects.yaml")
