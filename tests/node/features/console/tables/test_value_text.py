"""Values as one line."""

from stator_node.features.console.tables.value_text import key_text, value_text


def test_every_type_can_be_told_from_the_others():
    values = [{"S": "1"}, {"N": "1"}, {"B": "AQ=="}, {"BOOL": True}, {"NULL": True}]
    sets = {"a": {"SS": ["x\n"]}, "b": {"NS": ["1", "2"]}}

    assert value_text({"L": values}) == '["1", 1, base64(AQ==), true, null]'
    assert value_text({"M": sets}) == '{"a": <<"x\\n">>, "b": <<1, 2>>}'


def test_a_long_key_says_what_is_left_out():
    assert key_text({"pk": {"S": "x" * 100}}).endswith("x… (22 more characters)")
