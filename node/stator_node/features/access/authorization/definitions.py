"""Types and operation names shared by `authorizer.py` and `full_evaluation.py`."""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import Any, Final

from stator_node.interfaces import Caller
from stator_node.pending import Pending

POLICY_MEMBERS: Final = {"CreateTable": "ResourcePolicy", "PutResourcePolicy": "Policy"}
# Answered by the gateway itself, in `explain.py`.
EXPLAIN_OPERATIONS: Final = frozenset(
    ("StatorExplainAccess", "iam:SimulatePrincipalPolicy", "iam:SimulateCustomPolicy")
)

LookUp = Callable[[dict[str, Any], Caller], bytes | Pending[bytes]]  # `Resources.look_up`


@dataclass(frozen=True, slots=True)
class Place:
    """`others`: the Regions that requests are forwarded to. None: the server has no Regions."""

    account: str
    region: str
    others: Container[str] | None = None
    is_strict: bool = False
