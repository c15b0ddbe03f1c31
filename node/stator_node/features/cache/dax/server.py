"""The server of DAX's protocol on a port."""

from __future__ import annotations

from stator_node.api.http.connection_server import ConnectionServer
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.features.cache.dax.connection import DaxConnection
from stator_node.features.cache.dax.context import DaxContext
from stator_node.features.cache.dax.limits import DaxLimits
from stator_node.features.cache.dax.methods import Methods
from stator_node.features.cache.dax.signatures import SERVICE


class DaxServer(ConnectionServer[DaxConnection]):
    """A `connection.ConnectionOwner`. Make it once its gateway is assembled."""

    limits: DaxLimits

    def __init__(self, context: DaxContext, limits: DaxLimits | None = None) -> None:
        role, account = context.role, context.role.settings.account
        super().__init__(limits or DaxLimits(), role.clock)
        self.methods = Methods(context, self.limits)
        self.counters = context.counters
        self.verifier = SignatureVerifier(
            context.keys, role.clock, account=account, service=SERVICE
        )
        self.strangers = UnauthenticatedLimit(role.clock.monotonic)
        self.turned_away = role.turned_away
        self.generation = self.last_answered = 0
        context.keys.watch(self._verify_again)

    async def stop(self, grace_seconds: float) -> None:
        await super().stop(grace_seconds)
        self.methods.close()

    def sweep(self) -> None:
        """Also have each signature verified before its next use."""
        self._verify_again()
        super().sweep()

    def admit(self, connection: DaxConnection) -> bool:
        is_admitted = super().admit(connection)
        self.counters.connections = self.connections
        return is_admitted

    def forget(self, connection: DaxConnection) -> None:
        super().forget(connection)
        self.counters.connections = self.connections

    def make_room(self) -> None:
        """All hold too much together: the one that holds most is ended.

        Never one whose request is under way, since its client would send that again.
        """
        others = (each for each in self._connections if each.held_bytes and not each.is_busy)
        if (largest := max(others, key=lambda each: each.held_bytes, default=None)) is not None:
            largest.abort()

    def _verify_again(self) -> None:
        self.generation += 1

    def _connection(self) -> DaxConnection:
        return DaxConnection(self)
