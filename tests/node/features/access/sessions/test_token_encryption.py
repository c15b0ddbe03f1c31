"""The bytes of a session token, and that nothing else opens."""

import base64

from stator_core.features.access.sessions.session import Session
from stator_node.features.access.sessions.token_encryption import (
    decrypt_token,
    encrypt_token,
    mark,
    secret_access_key,
)

SECRET, SESSION = bytes(range(32)), Session(1, 2, "r")
GOLDEN = "AQAAAAAAAAAAAAAAAP98NoHCAhe/bFbGVYqedgMWPhGKXzThI5n1t6BiJediiQ2fWPD86qRgW6hp8l0A9Lun"


def test_version_1():
    assert encrypt_token(SECRET, "ASIA1", SESSION, bytes(12)) == GOLDEN
    assert decrypt_token(SECRET, "ASIA1", GOLDEN.encode()) == SESSION
    assert secret_access_key(SECRET, "ASIA1") == "+rxiYmSK2Wv9jZVyEsJ+YPjlvK0E8nyp/pQzFHTv"
    assert mark(SECRET, "secret") == "944701835bdccfd5"


def test_no_other_id_secret_or_bytes_open_it():
    sealed = base64.b64decode(GOLDEN)
    changed = [
        sealed[:at] + bytes([sealed[at] ^ 1]) + sealed[at + 1 :] for at in range(len(sealed))
    ]
    cut = [sealed[:at] for at in range(len(sealed))]

    assert {decrypt_token(SECRET, "ASIA1", base64.b64encode(each)) for each in changed + cut} == {
        None
    }
    assert decrypt_token(SECRET, "ASIA1", "nö base64".encode()) is None
    assert decrypt_token(SECRET, "ASIA2", GOLDEN.encode()) is None
    assert decrypt_token(bytes(32), "ASIA1", GOLDEN.encode()) is None
