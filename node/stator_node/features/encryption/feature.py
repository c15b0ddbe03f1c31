"""What encryption adds to each role. A process opens its store through `commands/encryption.py`."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from stator_core.services import KMS
from stator_node.encryption import standing
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole
    from stator_node.roles.storage import StorageRole
    from stator_node.sealing.steward import Steward

DESCRIBE_KEY: Final = f"{KMS}:DescribeKey"


class EncryptionAtRest(Feature):
    operations = (DESCRIBE_KEY,)

    def __init__(self) -> None:
        self.pool_facts: Callable[[], dict[str, Any]] = dict  # for the operator

    def control(self, role: ControlRole) -> None:
        from stator_node.encryption.describing import describe_key

        role.operations[DESCRIBE_KEY] = partial(describe_key, role.life)
        if (keys := _keys_of(role.store)) is not None:
            self._add_table_keys(role, keys)

    def _add_table_keys(self, role: ControlRole, keys: Steward) -> None:
        from stator_node.encryption.table_keys import AWAY, TableKeys
        from stator_node.usage.records import Records

        def nodes() -> dict[str, standing.Standing | None]:
            fresh = () if role.view is None else role.view.fresh()
            return {
                f"{it.pod} ({it.node_id[:8]})": it.report.get(standing.REPORTED) for it in fresh
            }

        own = partial(standing.standing_of, keys)
        records = Records(role.store, AWAY, role.life.storage_failed)
        role.life.keys = table_keys = TableKeys(
            keys.source, role.catalog, records, role.clock, lambda: (keys.away, keys.failing), nodes
        )
        role.run(partial(table_keys.run, role.life.save))
        role.add_metrics(lambda: standing.families(own()))
        self.pool_facts = lambda: {
            "encryption": standing.facts({"the supervisor": own(), **nodes()})
        }

    def storage(self, role: StorageRole) -> None:
        """Replicas wait while their keys are unavailable, and the node reports that."""
        host = role.node.host
        if (keys := _keys_of(host.store)) is not None:
            host.keys, keys.on_changed = keys, host.keys_changed
            role.node.requests.reported[standing.REPORTED] = partial(standing.standing_of, keys)
            role.add_metrics(lambda: standing.families(standing.standing_of(keys)))


def _keys_of(store: object) -> Steward | None:
    """Only a store that encrypts has them."""
    return getattr(store, "steward", None)
