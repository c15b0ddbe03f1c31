"""The answers about deleted tables, as a terminal gets them."""

from stator_node.cli.deleted_tables.listing import answer_text


def test_a_row_warns_of_an_unfinished_table():
    kept = {"TableName": "Music", "TableId": "id", "DeletionDateTime": 0, "KeptUntilDateTime": 60}
    kept |= {"ItemCount": 1200, "SizeBytes": 1536, "Unfinished": True, "Reason": "it failed"}

    assert answer_text({"DeletedTables": [kept]}).splitlines()[1].split("  ") == [
        *("Music", "id", "1970-01-01T00:00:00Z", "1970-01-01T00:01:00Z"),
        *("1,200 (unfinished)", "1.5 KB", "it failed"),
    ]


def test_notes_are_shown_without_control_characters():
    text = answer_text({"DeletedTables": [], "Notes": ["by \x1b[2J"]})

    assert text == "No deleted table is kept.\nby \\x1b[2J\n"
