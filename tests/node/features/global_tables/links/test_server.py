"""A Region's port: who may speak, and how much. TLS is tried on real sockets."""

import asyncio
import contextlib

import pytest

from stator_core.errors import ValidationException
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.tls_files import TlsRefused
from stator_node.engine.transport.tls_renewal import LOOK_SECONDS
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.links.protocol import Call
from stator_node.features.global_tables.links.server import listen
from stator_node.roles.role import CannotStart, Role
from stator_node.roles.settings import RegionSettings
from support.engine import frame_peers
from support.global_tables.region_link import open_link
from support.machine.certificates import Authority, region_folder
from support.virtual_hosts import in_virtual_time, run


@pytest.mark.parametrize("size, most", [(0, 256), (13 << 20, 4)])
def test_what_is_under_way_is_bounded_and_messages_still_pass(size, most):
    async def story():
        async with open_link() as link:
            released, body, sent = asyncio.Event(), bytes(size), []

            async def hold(sender, body):
                await released.wait()
                return b"{}"

            link.handle = hold
            while len(sent) < most:
                sent.append(asyncio.create_task(link.send(body)))
                await frame_peers.until(lambda: len(link.taken) == len(sent))
            error = await link.failure(body=body)
            assert "busy" in error.message and not error.was_sent
            assert await link.calls.ask("us", link.endpoint, {}) == {"eu": {}}
            released.set()
            await asyncio.gather(*sent)
            assert await link.send(body) == b"{}"

    run(story())


@pytest.mark.parametrize("call", [Call.MESSAGE, Call.CLIENT + 1])
def test_a_call_that_cannot_be_read_is_refused_and_the_link_goes_on(call):
    async def story():
        async with open_link() as link:
            with pytest.raises(ValidationException):
                await link.send(b"[", call=call)
            assert await link.send() == b"{}"

    run(story())


@pytest.mark.parametrize(
    "side, name, is_stranger, reason, said",
    [
        ("eu", "eu", True, "CertificateRefused", "unknown ca"),
        ("us", "us", True, "CertificateRefused", "verify failed"),
        ("eu", "asia", False, "CertificateRefused", "lacks the DNS name eu.region.stator"),
        ("us", "asia", False, "WrongRegion", "asia.region.stator"),
    ],
)
def test_certificates_are_checked_both_ways(
    tmp_path, caplog, side, name, is_stranger, reason, said
):
    ours = Authority(tmp_path, "ours")
    folders = [region_folder(tmp_path / each, each, ours) for each in ("eu", "us")]
    region_folder(tmp_path / side, name, Authority(tmp_path, "odd") if is_stranger else ours, ours)

    async def story():
        async with open_link(*folders) as link:
            error = await link.failure()
            assert said in error.message
            assert (error.reason, link.taken) == (reason, [])
            assert f"Region us at {link.endpoint}" in caplog.text

    frame_peers.run(story())


@pytest.mark.long
def test_files_that_come_late_or_are_replaced_are_taken_up_on_both_sides(tmp_path):
    first, second, third = (Authority(tmp_path, name) for name in "abc")
    eu, us = tmp_path / "eu", region_folder(tmp_path / "us", "us", first)

    async def story():
        async with open_link(eu, us) as link:
            assert "ca.crt" in (await link.failure()).message
            region_folder(eu, "eu", second)
            assert "verify failed" in (await link.failure()).message
            region_folder(eu, "eu", third)
            region_folder(us, "us", third)
            while not link.taken:
                await asyncio.sleep(0.1)
                with contextlib.suppress(RegionUnreachable):
                    await link.send()

    frame_peers.run(story())


class Port:
    """It opens no socket, and raises `error` while there is one."""

    def __init__(self, error):
        self.error, self.is_open = error, False

    async def start(self, *_):
        if self.error:
            raise self.error
        self.is_open = True

    async def stop(self):
        self.is_open = False


def settings(folder):
    return RegionSettings("eu", {}, folder, Address("::1", 7))


@pytest.mark.parametrize(
    "error, waits, said",
    [
        (TlsRefused("no ca"), False, "--region-tls: no ca"),
        (OSError("in use"), True, r"other Regions on \[::1\]:7: in use"),
    ],
)
@in_virtual_time
async def test_what_it_does_not_wait_for_ends_the_start(tmp_path, error, waits, said):
    with pytest.raises(CannotStart, match=said):
        await listen(Role(), Port(error), settings(tmp_path), waits_for_files=waits)


@in_virtual_time
async def test_a_pod_logs_bad_files_once_and_listens_when_they_change(tmp_path, caplog):
    role, port = Role(), Port(TlsRefused("no ca"))
    await listen(role, port, settings(tmp_path), waits_for_files=True)
    await role.start()
    await asyncio.sleep(5 * LOOK_SECONDS)
    assert caplog.text.count("until --region-tls changes: no ca") == 1

    port.error = None
    for name in ("ca.crt", "tls.crt", "tls.key"):
        (tmp_path / name).write_text("new")
    await asyncio.sleep(2 * LOOK_SECONDS)
    assert port.is_open

    await role.stop()
    assert not port.is_open
