"""A row of totals becomes an item only if the user says so."""

import pytest

from support.backups.item_files import items_in, question_in

ROWS = "pk;part;stock\na;Bolt;1.200,5\nb;Nut;800\n"


@pytest.mark.parametrize(
    "text",
    [
        ROWS + "Sum;;2.000,5",
        ROWS + "GRAND TOTAL:;;17 kg",
        ROWS + ";Total;2.000,5",
        "pk (S),n (N)\na,1\nb,2\nTotal,3",
    ],
)
def test_totals_are_asked_about(text):
    assert (question_in(text).name, question_in(text).line) == ("totals", 4)
    assert [each["pk"]["S"] for each in items_in(text, totals="drop")] == ["a", "b"]


def test_subtotals_are_listed_and_may_be_items():
    text = "pk,n\na,1\nSubtotal,1\nb,2\nTotal,3"

    assert "So do 1 more, in these lines: 5." in question_in(text).cause
    assert (len(items_in(text, totals="drop")), len(items_in(text, totals="keep"))) == (2, 4)


@pytest.mark.parametrize("text", ["pk,n\na,100\nb,200\nc,300", "pk,word\na,b\nc,d\ntotal,whole"])
def test_other_rows_are_items(text):
    assert len(items_in(text)) == 3
