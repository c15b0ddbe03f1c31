"""Price files as editors save them, and as people get them wrong."""

from __future__ import annotations

import pytest

from stator_core.features.capacity.cost.prices import BadPrices, parse, text_of
from stator_node.features.capacity.cost.price_file import SHIPPED

TEXT = SHIPPED.read_text()
PRICE = "storage_gb_month = 0.10"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r", "\xa0 \n\n"])
def test_marks_and_line_ends_change_nothing(encoding, end):
    prices = parse(text_of(TEXT.replace("\n", end).encode(encoding)))

    assert prices == parse(TEXT)
    assert (prices.region, prices.standard.storage_gb_month) == ("us-east-1", 0.25)


@pytest.mark.parametrize("end", ["[archive]", "million_reads", "[extras]"])
def test_the_prices_of_the_archive_and_the_extras_may_be_left_out(end):
    assert end in TEXT
    assert parse(TEXT.partition(end)[0]) == parse(TEXT)


@pytest.mark.parametrize(
    "right,wrong,cause",
    [
        (PRICE, "storage_gb_month = 0,10", "write lines like `storage_gb_month = 0.25`"),
        (PRICE, "storage_gb_month = $0.10", "Invalid value"),
        (PRICE, 'storage_gb_month = "0.10"', "without quotes"),
        (PRICE, "storage_gb_month = -1", "from 0 to 1,000,000"),
        (PRICE, "storage_gb_month = nan", "must be a number"),
        (PRICE, "storage_gb_month = true", "must be a number"),
        (PRICE, "Storage_GB_month = 1", "did you mean storage_gb_month?"),
        (PRICE, "read_capacity_unit_hour = 1", "Cannot overwrite"),
        (PRICE, "# é\udce9", "save the file as UTF-8"),
        ("million_requests = 5.0", "million_requests = -5", "from 0 to 1,000,000"),
        ("restore_gb = 0.15", "restore_gb = -1", "from 0 to 1,000,000"),
        ("[standard]", "[standart]", "did you mean standard?"),
        ("[standard]", "[[standard]]", "is a section"),
        ('region = "us-east-1"', 'region = "\\u001b[2J"', "a short name"),
    ],
)
def test_a_mistake_is_reported_with_its_line(right, wrong, cause):
    line = TEXT.splitlines().index(right) + 1

    with pytest.raises(BadPrices, match=f"^line {line}: ") as raised:
        parse(text_of(TEXT.replace(right, wrong).encode(errors="surrogateescape")))

    assert cause in str(raised.value)


@pytest.mark.parametrize(
    "text,said",
    [
        (TEXT.replace(PRICE, ""), "line 19: .standard_infrequent_access. lacks storage_gb_month"),
        ("", "line 1: the file lacks region, standard, "),
        ("a = " + "[" * 60_000, "nested too deeply"),
        ("a = " + "1" * 60_000, "too long"),
        ("#" * 70_000, "at most 65,536 bytes"),
    ],
    ids=range(5),
)
def test_what_is_missing_or_too_much_is_refused(text, said):
    with pytest.raises(BadPrices, match=said):
        parse(text_of(text.encode()))
