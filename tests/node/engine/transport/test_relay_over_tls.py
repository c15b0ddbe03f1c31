"""Detours over real sockets with TLS, where each hop proves itself to the next."""

import socket
from contextlib import closing

import pytest

from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.tls_files import for_connecting, for_listening
from support.engine.frame_peers import HOST, Pod, run, until
from support.machine.certificates import Authority, laid

pytestmark = pytest.mark.long

PATIENCE_SECONDS = 25.0
LARGE = bytes(range(256)) * 2_000  # many records of TLS


@pytest.mark.parametrize("peer_name", [None, "pool.example"])
def test_a_request_takes_a_detour_over_tls(tmp_path, peer_name):
    authority = Authority(tmp_path, "ours")
    (folder := tmp_path / "pods").mkdir()

    def pod(name):
        files = laid(folder, name, authority, dns=peer_name or "", peer_name=peer_name)
        contexts = {"server_tls": for_listening(files), "client_tls": for_connecting(files)}
        return Pod(name, relays=True, **contexts).start()

    async def story(closed_port):
        asker, relay, receiver = [await pod(name) for name in "abc"]
        asker.links.compression, receiver.server.compression = LinkCompression(), LinkCompression()
        asker.connect("b", relay.server.port)
        relay.connect("c", receiver.server.port)
        asker.connect("c", closed_port)

        answers = []  # A link that a busy machine leaves silent is made again.
        while not answers or answers[-1].status is not Status.RESULT:
            await until(lambda: asker.links.is_up("c"), PATIENCE_SECONDS)
            answers.append(await asker.answer_of("c", LARGE))

        assert answers[-1].body == LARGE
        assert receiver.requests and not relay.requests

        sent = [LARGE[number:size] for size in (200_000, 2_000) for number in range(12)]
        for _ in range(2):  # Each round pauses the receiver's reading, and the second has a stream.
            receiver.raft.clear()
            assert all(asker.links.send_raft("c", 1, each, 7) for each in sent)
            for each in sent[-3:]:
                await asker.links.request("c", 1, 1, 0, each, PATIENCE_SECONDS, 7)
            assert [message for _, _, message in receiver.raft] == sent
        assert receiver.server.compression.receiving == 1

    with closing(socket.socket()) as nobody:
        nobody.bind((HOST, 0))  # It does not listen, so the direct link is refused.
        run(story(nobody.getsockname()[1]))
