"""The transport of some nodes and a gateway in the simulated world, whose links can be cut."""

from __future__ import annotations

import random

from simulation.machines.world import Simulator
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.contacts import Contacts
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.link_cuts import LinkCuts
from stator_node.engine.transport.links import Address, Links
from stator_node.engine.transport.server import FrameServer
from stator_node.problems import Problems

PORT = 7000


class Pod:
    """It answers a request after as many seconds as the body says, with the asker's host."""

    def __init__(self, node, names, *, relays, compresses):
        self.loop = node.loop
        hello = Hello("c", node.name, "node" if node.name in names else "gateway", node.zone)
        self.links = Links(hello, node.clock, random.Random(node.name).random)
        self.server = FrameServer(hello, self, relays_by=self.links if relays else None)
        if compresses:
            self.links.compression = self.server.compression = LinkCompression()
        self.contacts, self.problems, self.lost = Contacts(self.links), Problems(), []
        self.contacts.listen_to(self.server)
        self.contacts.on_lost = lambda node_id, _: self.lost.append(node_id)
        self.cuts = LinkCuts(self.links, self.problems, lambda: self.contacts.heard)
        for work in (self.server.start("", PORT), self.contacts.run(), self.cuts.run()):
            node.loop.create_task(work)
        for name in names:
            self.links.connect(name, Address(name, PORT))

    def request_received(self, _sender, request):
        host = request.peer_host.encode()
        self.loop.call_later(float(request.body), request.answer, Status.RESULT, host)

    def ask(self, node_id, seconds=0.0):
        """A list that will hold the status and the body of the answer."""
        answer = []
        asked = node_id, 0, 1, 0, str(seconds).encode(), 10.0, lambda *told: answer.extend(told)
        self.loop.call_soon(self.links.ask, *asked)
        return answer

    def via(self, node_id):
        return self.links.route(node_id).via

    @property
    def said(self):
        return " ".join(each.detail for each in self.problems)


class LinkedPods:
    """Each node's zone is the first letter of its name."""

    def __init__(self, names="a b c", compressing=""):
        self.world = Simulator(1)
        self.network, self.run = self.world.network, self.world.run
        boot = lambda node: Pod(
            node,
            names.split(),
            relays=node.name != "gateway",
            compresses=node.name in compressing.split(),
        )
        for name in (*names.split(), "gateway"):
            self.world.add_node(name, boot, zone=name[0])
        self.run(1.0)

    def __getitem__(self, name):
        return self.world.nodes[name].product

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.world.end()
