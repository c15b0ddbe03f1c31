"""A price file that cannot be used is named, with the cause."""

from __future__ import annotations

import os

import pytest

from stator_node.features.capacity.cost.price_file import PricesRefused, read


def test_the_shipped_file_says_what_its_prices_are():
    text, prices = read(None)

    assert prices.region == "us-east-1"
    assert "list prices" in text


def test_a_file_that_is_wrong_absent_or_a_pipe_is_refused(tmp_path):
    (tmp_path / "wrong").write_text("\n\nregion = us-east-1\n")
    os.mkfifo(tmp_path / "pipe")
    causes = {"wrong": ", line 3: ", "absent": " cannot be read: No such", "pipe": " is no file"}

    for name, cause in causes.items():
        with pytest.raises(PricesRefused) as raised:
            read(tmp_path / name)
        assert str(raised.value).startswith(f"{tmp_path / name}{cause}")
