"""Certificates of pods: files that cannot be used are named, and nobody is asked for a password."""

from __future__ import annotations

import gc
import ssl
import weakref
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization

from stator_node.engine.transport.frame_format import FrameRefused, Hello
from stator_node.engine.transport.link import Address
from stator_node.engine.transport.seeds import shake_hands
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import (
    TlsFiles,
    TlsRefused,
    for_connecting,
    for_listening,
)
from support.engine.frame_peers import HOST, run, until
from support.machine.certificates import Authority, laid


@pytest.fixture(scope="module")
def ours(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("ours"), "ours")


def test_a_pod_without_files_speaks_plainly() -> None:
    assert for_connecting(None) is None
    assert for_listening(None) is None


@pytest.mark.parametrize("which", ["certificate", "key", "authority"])
@pytest.mark.parametrize("content", [None, b"", b"-----BEGIN CERTIFICATE-----\nx\n"])
def test_a_file_that_cannot_be_used_is_named(
    tmp_path: Path, ours: Authority, which: str, content: bytes | None
) -> None:
    files = laid(tmp_path, "a", ours)
    path: Path = getattr(files, which)
    if content is None:
        path.unlink()
    else:
        path.write_bytes(content)

    with pytest.raises(TlsRefused, match=path.name):
        files.context(ssl.Purpose.CLIENT_AUTH)


def test_a_key_with_a_password_is_refused_and_nobody_is_asked(
    tmp_path: Path, ours: Authority
) -> None:
    files = laid(tmp_path, "a", ours)
    locked = tmp_path / "locked"
    key = serialization.load_pem_private_key(files.key.read_bytes(), None)
    form = serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL
    locked.write_bytes(key.private_bytes(*form, serialization.BestAvailableEncryption(b"x")))

    with pytest.raises(TlsRefused, match="locked by a password"):
        TlsFiles(files.certificate, locked, files.authority).context(ssl.Purpose.SERVER_AUTH)


def test_a_refused_connection_frees_its_tls_without_the_collector(tmp_path, ours):
    files, alive = laid(tmp_path, "a", ours), weakref.WeakSet()

    class Noted(ssl.SSLObject):
        def do_handshake(self):
            alive.add(self)
            super().do_handshake()

    async def scenario():
        server = FrameServer(Hello("ours", "n1", "node", ""), None, tls=for_listening(files))
        await server.start(HOST, 0)
        tls, hello = for_connecting(files), Hello("another", "g", "gateway", "")
        tls.sslobject_class = Noted
        try:
            with pytest.raises(FrameRefused):
                await shake_hands(Address(HOST, server.port), hello, tls)
            assert len(alive) == 1
        finally:
            await server.stop()
        await until(lambda: not alive)

    gc.disable()
    try:
        run(scenario())
    finally:
        gc.enable()
