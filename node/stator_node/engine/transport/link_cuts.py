"""Reports the problem LinkCut: this pod lacks a link to a node that is known to run.

A node that is dead looks the same from here as one that is cut off, and is no problem of this pod.
So a missing link counts only with signs that the node runs: it answers through a detour, one of the
two directions works, or a process that asks for this node's report says that it reaches the other.
The signs must go on for some seconds, because a node that ends or starts gives them for a moment.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.transport.links import Link, Links
from stator_node.problems import Problems

LOOK_SECONDS = 0.5
# Counted in looks, so that the time in which this process stood still is no evidence.
SIGNS_MIN = 9
LOOKS_BETWEEN_SIGNS_MAX = 8
NAMED_MAX = 5


@dataclass(slots=True)
class Signs:
    """How many looks had a sign that a node runs, and the number of the latest."""

    count: int
    latest: int


class LinkCuts:
    """Watches the links of one pod."""

    def __init__(
        self, links: Links, problems: Problems, heard: Callable[[], Collection[str]] | None = None
    ) -> None:
        """`heard` gives the nodes that call this pod; None for a pod that nodes do not call."""
        self._links = links
        self._problems = problems
        self._heard = heard
        self._looks = 0
        self._signs: dict[str, Signs] = {}
        self._said_to_run: set[str] = set()  # since the last look
        self._have_called: set[str] = set()

    def unreached(self) -> list[str]:
        """Return the nodes that this pod does not reach, for its report."""
        return [each.node_id for each in self._links.all() if not self._links.is_up(each.node_id)]

    def said_to_run(self, node_ids: Iterable[str]) -> None:
        """Note that another process reaches these nodes."""
        self._said_to_run.update(node_ids)

    async def run(self) -> None:
        """Check the links every LOOK_SECONDS, until cancelled."""
        await periodic.every(LOOK_SECONDS, self._look)

    def _look(self) -> None:
        self._looks += 1
        heard = () if self._heard is None else self._heard()
        self._have_called.update(heard)
        before, self._signs, cuts = self._signs, {}, []
        for link in self._links.all():
            node_id = link.node_id
            is_heard = node_id in heard
            # A node that has never called may not have been notified of this one yet.
            if link.is_up and (is_heard or node_id not in self._have_called):
                continue
            signs = before.get(node_id)
            if is_heard or self._links.is_up(node_id) or node_id in self._said_to_run:
                signs = Signs(1 if signs is None else signs.count + 1, self._looks)
                self._links.note_sign_of_life(node_id)
            if signs is not None and self._looks - signs.latest <= LOOKS_BETWEEN_SIGNS_MAX:
                self._signs[node_id] = signs
                if signs.count >= SIGNS_MIN:
                    cuts.append(self._describe(link, is_heard=is_heard))
        self._said_to_run.clear()
        if len(cuts) > NAMED_MAX:
            cuts[NAMED_MAX:] = [f"The links to {len(cuts) - NAMED_MAX} more nodes are cut."]
        if cuts:
            self._problems.set(Cause.LINK_CUT, " ".join(cuts))
        else:
            self._problems.clear(Cause.LINK_CUT)

    def _describe(self, link: Link, *, is_heard: bool) -> str:
        zone = f" in zone {link.peer.zone}" if link.peer is not None else ""
        peer = f"node {link.node_id}{zone}"
        if link.is_up:
            return f"It can call {peer}, but gets no calls from that node."
        cannot = f"It cannot call {peer} at {link.address.host}, port {link.address.port}"
        if (detour := self._links.route(link.node_id)) is not None:
            return f"{cannot}, and sends through node {detour.via}."
        if is_heard:
            return f"{cannot}, though it gets calls from that node."
        return f"{cannot}, and gets no calls from that node, which others reach."
