"""A literal becomes the attribute value that a client would have sent."""

from __future__ import annotations

import pytest

from support.requests.statements import request
from support.requests.transaction_bodies import item


@pytest.mark.parametrize("surplus", [(), ("unused",)])
def test_literals_become_canonical_values(surplus):
    text = "{'pk': '''', 'n': -.50e1, 's': <<2.0, 1>>, 'l': [TRUE, null, {'?': 007}]}"
    elements = [{"BOOL": True}, {"NULL": True}, {"M": {"?": {"N": "7"}}}]

    _, body = request("INSERT INTO Music VALUE " + text, *surplus)

    assert body["Item"] == item(pk="'", n=-5, s={"NS": ["1", "2"]}, l={"L": elements})
