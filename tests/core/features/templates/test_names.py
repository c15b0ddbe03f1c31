"""A logical id belongs to its stack."""

from pathlib import Path

import pytest

from support.templates import load, read, table, table_names, with_processor, write


def connections(found):
    return {each.function: each.table for each in found.mappings}


def of_table(name, *properties):
    return with_processor(f"CodeUri: {name}", *properties).replace("Things", name)


@pytest.mark.parametrize("more", ["", "FunctionName: same"])
def test_two_functions_of_one_name_each_get_their_own_stream_and_code(more):
    found = read(of_table("Orders", more), of_table("Users", more), runs_functions=True)

    assert connections(found) == {"0-Processor": "Orders", "1-Processor": "Users"}
    assert [each.folder for each in found.functions] == ["app/Orders", "app/Users"]


def test_a_namesake_without_a_stream_does_not_lend_its_code():
    idle = of_table("Orders").replace("Type: DynamoDB", "Type: Api")

    (function,) = read(idle, of_table("Users"), runs_functions=True).functions

    assert function.folder == "app/Users"


def test_long_ids_that_differ_only_at_their_end_stay_apart():
    texts = [of_table(it).replace("Processor", "P" * 70 + it) for it in ("Orders", "Users")]

    assert list(map(len, connections(read(*texts, runs_functions=True)))) == [64, 64]


def test_a_flag_binds_one_of_them_or_by_their_shared_id_both():
    texts = of_table("Orders"), of_table("Users")
    one = read(*texts, runs_functions=True, bound={"0-Processor"})
    both = read(*texts, runs_functions=True, bound={"Processor"})

    assert [each.name for each in one.functions] == ["1-Processor"]
    assert [each.function for each in both.mappings] == ["Processor", "Processor"]
    assert "--function 0-Processor=URL binds this one alone" in both.warnings[0]


def test_a_stack_that_is_nested_twice_has_its_own_table_and_function_each_time():
    nested = "{Type: AWS::Serverless::Application, Properties: {Location: inner.yaml}}"
    outer = table() + f"  A: {nested}\n  B: {nested}"

    found = read(outer, beside={"app/inner.yaml": with_processor()}, runs_functions=True)

    assert table_names(found) == ["Things", "local-A-Things", "local-B-Things"]
    assert connections(found) == {f"local-{it}-Processor": f"local-{it}-Things" for it in "AB"}
    assert [each.environment["TABLE"] for each in found.functions] == table_names(found)[1:]


def test_a_written_table_name_goes_before_a_logical_id():
    assert table_names(read(table(), table("TableName: Things"))) == ["0-Things", "Things"]


def test_names_depend_neither_on_the_order_nor_on_the_current_directory(tmp_path, monkeypatch):
    write(tmp_path, {f"{it}/infra/template.yaml": table() for it in "ab"})
    monkeypatch.chdir(tmp_path / "a/infra")
    paths = Path("template.yaml"), tmp_path / "b/infra/template.yaml"

    assert table_names(load(*paths)) == ["a-infra-Things", "b-infra-Things"]
    assert table_names(load(*paths[::-1])) == ["b-infra-Things", "a-infra-Things"]
