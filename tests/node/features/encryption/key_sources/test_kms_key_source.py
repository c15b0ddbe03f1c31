"""The plug at a real gRPC server: what it wraps, and how it meets a plugin's bad days."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from google.protobuf import descriptor_pb2

from stator_node.api.generated.stator.kms import plugin_pb2 as contract
from stator_node.cli.commands import parse
from stator_node.features.encryption.key_sources.key_source import (
    KeyFailing,
    KeyUnavailable,
    KeyUnknown,
    Wrapped,
)
from stator_node.features.encryption.key_sources.kms_key_source import (
    ANSWER_SECONDS,
    PATIENCE_SECONDS,
    KmsKeySource,
)
from support.encryption.kms_server import KmsServer, running_kms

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
    wrapped = KmsKeySource(kms.socket).wrap("", SECRET)
    kms.rotate("two")
    plug = KmsKeySource(kms.socket)

    assert (wrapped.version, plug.version("")) == ("kms:one", "kms:two")
    assert SECRET not in wrapped.text
    assert plug.unwrap("", wrapped) == SECRET


def test_the_stored_bytes_stay_readable(kms):
    kms.keys["one"] = bytes(32)
    text = bytes.fromhex(
        "0a20cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919 12036f6e65"
        "1a21 0a116e6f6e63652e6b6d732e6578616d706c65 120c000000000000000000000000"
    )

    assert KmsKeySource(kms.socket).unwrap("", Wrapped("kms:one", text)) == bytes(16)


def test_a_named_key_is_the_plugin_beside_it(kms):
    plug, orders = KmsKeySource(kms.socket), KmsServer(Path(f"{kms.socket}.orders"))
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
    with pytest.raises(KeyFailing, match="NOT_FOUND"):
        plug.unwrap("", wrapped)


@pytest.mark.parametrize("trouble", ["away", "slow"])
def test_a_silent_plugin_is_failing_until_that_has_lasted_and_comes_back(kms, trouble):
    time = Time()
    wrapped = KmsKeySource(kms.socket).wrap("", SECRET)
    plug = KmsKeySource(kms.socket, monotonic=time)
    kms.stop() if trouble == "away" else kms.answers.clear()
    plug.call_seconds = 0.05

    for time.now, refusal in ((0, KeyFailing), (PATIENCE_SECONDS, KeyUnavailable)):
        for ask in (plug.version, lambda _: plug.unwrap("", wrapped)):
            with pytest.raises(refusal, match=r"UNAVAILABLE|DEADLINE_EXCEEDED"):
                ask("")

    kms.start() if trouble == "away" else kms.answers.set()
    plug.call_seconds, time.now = 10, time.now + 10
    assert plug.unwrap("", wrapped) == SECRET


@pytest.mark.parametrize(
    "member, value, words",
    [
        ("healthz", "sealed", "is not well: 'sealed'"),
        ("version", "v1", "speaks 'v1'"),
        ("key_id", "", "names no key_id"),
        ("key_id", "k" * 1_025, "names no key_id"),
    ],
)
def test_a_bad_status_is_a_failure(kms, member, value, words):
    setattr(kms, member, value)

    with pytest.raises(KeyFailing, match=words):
        KmsKeySource(kms.socket).version("")


def test_an_older_key_wraps_nothing_and_still_unwraps(kms):
    time = Time()
    plug = KmsKeySource(kms.socket, monotonic=time)
    old = plug.wrap("", SECRET)
    kms.rotate("two")
    assert plug.version("") == "kms:two"
    kms.key_id, time.now = "one", ANSWER_SECONDS

    assert plug.unwrap("", old) == SECRET
    with pytest.raises(KeyFailing, match="went back from kms:two to kms:one"):
        plug.wrap("", SECRET)


def test_an_old_socket_alone_is_refused(capsys):
    with pytest.raises(SystemExit):
        parse(["local", "--old-kms-socket=old"])

    assert "needs --kms-socket" in capsys.readouterr().err


def test_no_refusal_repeats_the_secret(kms):
    kms.encrypts_with = "none"

    with pytest.raises(KeyFailing, match=r"fails Encrypt with NOT_FOUND$"):
        KmsKeySource(kms.socket).wrap("", SECRET)


def test_the_generated_code_is_that_of_the_proto(tmp_path):
    proto = Path(__file__).resolve().parents[5] / "proto"
    words = [f"--proto_path={proto}", f"--descriptor_set_out={tmp_path / 'set'}"]
    protoc = [sys.executable, "-m", "grpc_tools.protoc", *words, "stator/kms/plugin.proto"]
    subprocess.run(protoc, check=True)
    (fresh,) = descriptor_pb2.FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file

    def fields(file):
        return [(m.name, f.name, f.number, f.type) for m in file.message_type for f in m.field]

    committed = descriptor_pb2.FileDescriptorProto.FromString(contract.DESCRIPTOR.serialized_pb)
    assert fields(committed) == fields(fresh), "run `make proto` and commit what it writes"
