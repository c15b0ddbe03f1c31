"""A body's members and writes come back as they were, whatever bytes the writes hold."""

from stator_node.engine.system_partition import messages


def test_newlines_in_members_and_values_do_not_move_the_border_between_them():
    members, writes = {"supervisor": "a\nb"}, [("items", b"\nkey", b"1\n2"), ("items", b"k", None)]

    assert messages.decode(messages.encode(members, writes)) == (members, writes)
