"""The client's threads and channels: with several gateways, and in programs of every habit."""

from __future__ import annotations

import gc
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from stator_node.client import streams
from support.api.scripted_gateway import FREEZE, HOLD, BareClient, ScriptedGateway
from support.blackbox import ROOT, wait_for


@pytest.fixture
def gateway():
    with ScriptedGateway() as gateway:
        yield gateway


def test_no_stream_carries_a_mebibyte_unless_one_call_does_and_all_share_a_connection(gateway):
    requests = [bytes(size) for size in [10, 300_000, 2_000_000, 400_000, 9] * 4]
    with BareClient(gateway.address, tls=False) as client, ThreadPoolExecutor(8) as pool:
        assert list(pool.map(lambda each: client.ask("PutItem", each), requests)) == requests

    for stream in gateway.streams:
        assert sum(stream.message_sizes) < 1_048_576 or len(stream.calls) == 1
    assert len({stream.peer for stream in gateway.streams if stream.calls}) == 1


def test_clients_spread_over_the_addresses_and_each_has_its_own_connection(gateway):
    with ScriptedGateway() as other:
        target = f"ipv4:{gateway.address},{other.address}"
        clients = [BareClient(target, tls=False) for _ in range(24)]
        for client in clients:
            client.ask()
        for client in clients:
            client.close()

    assert gateway.calls and other.calls
    assert sum(len({stream.peer for stream in end.streams}) for end in (gateway, other)) == 24


@pytest.mark.long
def test_a_frozen_stream_is_left_for_a_new_connection(gateway):
    gateway.script.append(FREEZE)
    with BareClient(gateway.address, tls=False) as client:
        assert client.ask("UpdateItem", seconds=15) == b"{}"

    frozen, new = gateway.streams
    assert new.peer != frozen.peer and new.calls[0].is_resent


@pytest.mark.long
def test_the_only_gateway_may_be_away_for_a_while():
    with ScriptedGateway() as gateway:
        client = BareClient(gateway.address, tls=False)
        client.ask()
    with client, ThreadPoolExecutor() as pool:
        waiting = pool.submit(client.ask, "UpdateItem")
        with pytest.raises(TimeoutError):
            waiting.result(timeout=4)
        with ScriptedGateway(gateway.port):
            assert waiting.result(timeout=5) == b"{}"


def test_a_closed_client_leaves_no_thread(gateway):
    gc.collect()
    before = set(threading.enumerate())
    with BareClient(gateway.address, tls=False) as client:
        client.ask()
        own = [each for each in set(threading.enumerate()) - before if "stator" in each.name]
    assert len(own) == 2
    wait_for(lambda: not any(thread.is_alive() for thread in own), "the threads' end")


def test_a_dropped_client_does_not_keep_its_threads_until_it_is_idle(gateway, monkeypatch):
    monkeypatch.setattr(streams, "IDLE_TICKS", 10**9)
    before = set(threading.enumerate())
    client = BareClient(gateway.address, tls=False)
    client.ask()
    own = [each for each in set(threading.enumerate()) - before if "stator" in each.name]

    del client

    assert len(own) == 2
    wait_for(lambda: not any(thread.is_alive() for thread in own), "the threads' end")


PRELUDE = """
import asyncio, multiprocessing, os, signal, sys, threading, time
from support.api.scripted_gateway import BareAsyncClient, BareClient
client = BareClient(sys.argv[1], tls=False)
"""
PROGRAMS = {
    "exit without close": """
client.ask()
asyncio.run(BareAsyncClient(sys.argv[1], tls=False).ask())
""",
    "exit amid calls": """
def ask():
    while True:
        client.ask("PutItem", bytes(100_000))
for _ in range(4):
    threading.Thread(target=ask, daemon=True).start()
time.sleep(0.3)
""",
    "fork amid calls": """
def ask(_=None):
    return client.ask("CreateTable")  # It would raise OutcomeUnknown if its stream broke.
def keep_asking():
    while not done.is_set():
        ask()
done = threading.Event()
thread = threading.Thread(target=keep_asking)
thread.start()
for _ in range(8):
    ask()
    child = multiprocessing.get_context("fork").Process(target=ask)
    child.start()
    child.join()
    assert child.exitcode == 0
done.set()
thread.join()
""",
}


def run(program, gateway):
    command = [sys.executable, "-W", "ignore:This process", "-c", PRELUDE + program]
    ended = subprocess.run(
        [*command, gateway.address], cwd=ROOT / "tests", capture_output=True, text=True, timeout=60
    )
    return ended.returncode, ended.stdout + ended.stderr


@pytest.mark.long
@pytest.mark.parametrize("habit", PROGRAMS)
def test_a_program_neither_hangs_nor_prints_noise(gateway, habit):
    assert run(PROGRAMS[habit], gateway) == (0, "")


@pytest.mark.long
def test_ctrl_c_ends_a_call_and_the_client_goes_on(gateway):
    gateway.script += [None, HOLD]
    program = """
signal.signal(signal.SIGINT, signal.default_int_handler)
client.ask()
threading.Timer(0.5, os.kill, [os.getpid(), signal.SIGINT]).start()
try:
    client.ask()
except KeyboardInterrupt:
    print(client.ask(request=b"on"))
"""
    assert run(program, gateway) == (0, "b'on'\n")


@pytest.mark.long
def test_the_application_s_own_stall_is_not_taken_for_the_gateway_s(gateway):
    program = """
import ctypes
client.ask()
ctypes.PyDLL(None).sleep(4)  # It keeps the GIL.
client.ask()
"""
    assert run(program, gateway) == (0, "")
    assert len(gateway.streams) == 1
