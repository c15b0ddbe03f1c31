"""The key in a Secret."""

from __future__ import annotations

import pytest

from stator_core.features.access.manifests.manifest import KEY_ID, SECRET_KEY, Flaw, entries_of

NAMED = {"metadata": {"name": "key"}}


def test_plain_entries_win_and_line_ends_are_dropped():
    secret = {"data": {KEY_ID: "SUQK", SECRET_KEY: "b2xk"}, "stringData": {SECRET_KEY: "new\n"}}

    assert entries_of(NAMED | secret) == {KEY_ID: "ID", SECRET_KEY: "new"}


@pytest.mark.parametrize(
    "data, words",
    [
        (None, f"has no {KEY_ID}"),
        ({KEY_ID: "SUQK", SECRET_KEY: ""}, f"has no {SECRET_KEY}"),
        ({KEY_ID: "SUQK", SECRET_KEY: "Cg=="}, f"has no {SECRET_KEY}"),
        ({KEY_ID: "SUQK", SECRET_KEY: "hush-hush"}, "not text in base64"),
        ({KEY_ID: "SUQK", SECRET_KEY: "/w=="}, "not text in base64"),
    ],
)
def test_a_secret_without_a_key_gives_none(data, words):
    with pytest.raises(Flaw, match=words) as flaw:
        entries_of(NAMED | {"data": data})

    assert "hush" not in str(flaw.value)
