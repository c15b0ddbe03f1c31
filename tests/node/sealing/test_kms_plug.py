"""The plug at a real gRPC server: what it wraps, and how it meets a plugin's bad days."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from google.protobuf import descriptor_pb2

from stator_node.gateway.generated.stator.kms import plugin_pb2 as contract
from stator_node.sealing.key_source import KeyAway, KeyUnknown, Wrapped
from stator_node.sealing.kms_plug import DECRYPT_SECONDS, PATIENCE_SECONDS, KmsPlug
from support.kms_server import KmsServer, running_kms

SECRET = b"thirty-two bytes of a secret key"


class Time:
    now = 0.0

    def __call__(self):
        return self.now


@pytest.fixture
def kms():
    with running_kms() as server:
        yield server


def test_what_was_wrapped_comes_back_in_another_process_and_after_a_rotation(kms):
    wrapped = KmsPlug(kms.socket).wrap("", SECRET)
    kms.rotate("two")
    plug = KmsPlug(kms.socket)

    assert (wrapped.version, plug.version("")) == ("kms:one", "kms:two")
    assert SECRET not in wrapped.text
    assert plug.unwrap("", wrapped) == SECRET


def test_the_stored_bytes_stay_readable(kms):
    kms.keys["one"] = bytes(32)
    text = bytes.fromhex(
        "0a20cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919 12036f6e65"
        "1a21 0a116e6f6e63652e6b6d732e6578616d706c65 120c000000000000000000000000"
    )

    assert KmsPlug(kms.socket).unwrap("", Wrapped("kms:one", text)) == bytes(16)


def test_a_named_key_is_the_plugin_beside_it(kms):
    plug, orders = KmsPlug(kms.socket), KmsServer(Path(f"{kms.socket}.orders"))
    for name in ("orders", "../kms.sock"):
        with pytest.raises(KeyUnknown):
            plug.check(name)
    orders.rotate("of-orders")
    orders.start()
    try:
        wrapped = plug.wrap("orders", SECRET)
    finally:
        orders.stop()

    assert wrapped.version == "kms:of-orders"
    plug.check("orders")  # A plugin that restarts has no socket for a moment.
    with pytest.raises(KeyAway, match="NOT_FOUND"):
        plug.unwrap("", wrapped)


@pytest.mark.parametrize("trouble", ["away", "slow"])
def test_a_silent_plugin_is_waited_for_a_minute_wraps_nothing_and_comes_back(kms, trouble):
    time = Time()
    plug = KmsPlug(kms.socket, time)
    wrapped = plug.wrap("", SECRET)
    plug.unwrap("", wrapped)
    kms.stop() if trouble == "away" else kms.answers.clear()
    plug.call_seconds, time.now = 0.05, PATIENCE_SECONDS - 1

    assert (plug.version(""), plug.unwrap("", wrapped)) == ("kms:one", SECRET)
    with pytest.raises(KeyAway, match="fails Encrypt"):
        plug.wrap("", SECRET)
    time.now = PATIENCE_SECONDS
    for ask in (lambda: plug.version(""), lambda: plug.unwrap("", wrapped)):
        with pytest.raises(KeyAway, match=r"UNAVAILABLE|DEADLINE_EXCEEDED"):
            ask()

    kms.start() if trouble == "away" else kms.answers.set()
    plug.call_seconds = 10
    assert plug.unwrap("", wrapped) == SECRET


def test_a_key_that_is_destroyed_is_missed_at_the_next_decrypt(kms):
    time = Time()
    plug = KmsPlug(kms.socket, time)
    wrapped = plug.wrap("", SECRET)

    assert [plug.unwrap("", wrapped) for _ in range(3)] == [SECRET] * 3
    assert kms.decrypted == 1
    del kms.keys["one"]
    time.now = DECRYPT_SECONDS
    with pytest.raises(KeyAway, match="no key one"):
        plug.unwrap("", wrapped)


@pytest.mark.parametrize(
    "member, value, words",
    [
        ("healthz", "sealed", "is not well: 'sealed'"),
        ("version", "v1", "speaks 'v1'"),
        ("key_id", "", "names no key_id"),
        ("key_id", "k" * 1_025, "names no key_id"),
    ],
)
def test_a_bad_status_counts_at_once(kms, member, value, words):
    plug = KmsPlug(kms.socket)
    plug.version("")
    setattr(kms, member, value)

    with pytest.raises(KeyAway, match=words):
        plug.version("")


@pytest.mark.parametrize("member", ["key_id", "encrypts_with"])
def test_an_older_key_wraps_nothing_and_still_unwraps(kms, member):
    plug = KmsPlug(kms.socket)
    old = plug.wrap("", SECRET)
    kms.rotate("two")
    plug.version("")
    setattr(kms, member, "one")

    assert (plug.version(""), plug.unwrap("", old)) == ("kms:two", SECRET)
    with pytest.raises(KeyAway, match="encrypts with 'one', not with 'two'"):
        plug.wrap("", SECRET)


def test_no_refusal_repeats_the_secret(kms):
    kms.encrypts_with = "none"

    with pytest.raises(KeyAway, match=r"fails Encrypt with NOT_FOUND$"):
        KmsPlug(kms.socket).wrap("", SECRET)


def test_the_generated_code_is_that_of_the_proto(tmp_path):
    proto = Path(__file__).resolve().parents[3] / "proto"
    words = [f"--proto_path={proto}", f"--descriptor_set_out={tmp_path / 'set'}"]
    protoc = [sys.executable, "-m", "grpc_tools.protoc", *words, "stator/kms/plugin.proto"]
    subprocess.run(protoc, check=True)
    (fresh,) = descriptor_pb2.FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file

    def fields(file):
        return [(m.name, f.name, f.number, f.type) for m in file.message_type for f in m.field]

    committed = descriptor_pb2.FileDescriptorProto.FromString(contract.DESCRIPTOR.serialized_pb)
    assert fields(committed) == fields(fresh), "run `make proto` and commit what it writes"
