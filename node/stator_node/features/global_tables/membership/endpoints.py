"""Chooses each Region's endpoint, which holds for all tables, among those that specs offer.

The pool's own specs go before teams', and a Region's entry that gives it up comes last. Among
equals an edit wins. A mere repetition replaces only an endpoint that none of them offers any more.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from stator_node.features.global_tables.membership.context import RegionsContext
from stator_node.features.global_tables.membership.repeated_specs import RepeatedSpecs

HEARD_SECONDS = 30.0  # After a restart, every spec has been repeated within this time.


class Rank(NamedTuple):
    """The least goes first."""

    is_lost: bool
    is_of_team: bool


class Offer(NamedTuple):
    endpoint: str
    rank: Rank


class _Offers(NamedTuple):
    by_region: Mapping[str, Offer]
    since: float  # monotonic: when the spec first came


class Endpoints:
    def __init__(self, context: RegionsContext) -> None:
        self._context = context
        self._specs = RepeatedSpecs[_Offers](context.tables)
        self.retract = self._specs.retract

    def put(self, name: str, offers: Mapping[str, Offer], object_uid: str | None) -> None:
        """Take the endpoints of a table's spec, by Region."""
        context = self._context
        before = self._specs.get(name, _Offers({}, context.clock.monotonic()))
        self._specs.put(name, _Offers(offers, before.since), object_uid)
        for region, offer in offers.items():
            if offer.endpoint == context.endpoint(region) or self._wins(region, offer, before):
                context.endpoints[region] = offer.endpoint

    def _wins(self, region: str, offer: Offer, before: _Offers) -> bool:
        context = self._context
        rivals = [it.by_region[region] for it in self._specs.values() if region in it.by_region]
        if any(each.rank < offer.rank for each in rivals):
            return False
        if before.by_region.get(region, offer).endpoint != offer.endpoint:
            return True
        if Offer(context.endpoint(region), offer.rank) in rivals:
            return False
        is_used = any(agreement.in_region(region) for _, agreement in context.replicas())
        return not is_used or context.clock.monotonic() - before.since >= HEARD_SECONDS
