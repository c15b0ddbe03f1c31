"""Types and operation names shared by `authorizer.py` and `full_evaluation.py`."""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from stator_core.model.tables.table import Table
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.interfaces import Caller, Clock, RefusalCallback, ignore_refusal
from stator_node.pending import Pending
from stator_node.roles.gateway import KnownTables

if TYPE_CHECKING:
    from stator_core.features.access.authorization.required import Readers

POLICY_MEMBERS: Final = {"CreateTable": "ResourcePolicy", "PutResourcePolicy": "Policy"}
# Answered by the gateway itself, in `full_evaluation.py`.
EXPLAIN_OPERATIONS: Final = frozenset(
    ("StatorExplainAccess", "iam:SimulatePrincipalPolicy", "iam:SimulateCustomPolicy")
)

LookUp = Callable[[dict[str, Any], Caller], bytes | Pending[bytes]]  # `Resources.look_up`


@dataclass(frozen=True, slots=True)
class Place:
    """The account and Region of a server.

    `others` are the Regions that requests are forwarded to, or None if the server has no Regions.
    """

    account: str
    region: str
    others: Container[str] | None = None
    is_strict: bool = False
    checks_keys: bool = False  # False: any unknown key is taken for an administrator's.


@dataclass(frozen=True, slots=True)
class GatewayParts:
    """What the authorizer needs of its gateway. `readers` is called at the first evaluation."""

    known: KnownTables
    directory: AccountCache
    place: Place
    clock: Clock
    readers: Callable[[], Readers]
    turned_away: RefusalCallback = ignore_refusal
    look_up: LookUp | None = None
    may_lag: bool = False  # `known` is a view, and not the catalog
    kept_max: int = 16_384  # fast paths, and as many plans
    guard: Callable[[Table], None] | None = None  # `guarded_tables.py`
