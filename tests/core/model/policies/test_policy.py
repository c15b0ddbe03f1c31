"""What a parsed policy tells of itself."""

from __future__ import annotations

from stator_core.model.policies.documents import parse
from support.access.policy_words import ACCOUNT, ROOT, USER, allow


def test_a_policy_tells_whom_it_names() -> None:
    written = allow(Principal={"AWS": [ACCOUNT, USER, "*"], "Service": "lambda.amazonaws.com"})

    assert parse(written, "resource").principal_arns == {ROOT, USER}
