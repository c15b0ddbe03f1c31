"""A Region's port: who may speak, and how much. TLS is tried on real sockets."""

import asyncio
import contextlib

import pytest

from stator_core.errors import ValidationException
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.links.protocol import Call
from support.engine import frame_peers
from support.global_tables.region_link import open_link
from support.machine.certificates import Authority, region_folder
from support.virtual_hosts import run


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
