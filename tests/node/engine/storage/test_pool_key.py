"""The pool key seals, opens, is rotated, and says which key it lacks."""

import base64

import pytest

from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused

OLD, NEW = (base64.b64encode(bytes([each]) * 32).decode() for each in (1, 2))
OLD_FINGERPRINT = "72cd6e8422c407fb"
GOLDEN = "0172cd6e8422c407fb9f110f1c3549761483ad9e0f2a0067a680178a5a88f89fbac1f489f887fe49b87c2e"


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "pool-key"
    path.write_text(f"{OLD}\n")
    return path


def test_version_1_opens(file):
    assert PoolKey(file).open(b"name", bytes.fromhex(GOLDEN)) == b"secret"


def test_a_value_is_hidden_and_bound_to_its_name(file):
    key = PoolKey(file)
    sealed = key.seal(b"name", b"secret")
    assert b"secret" not in sealed
    assert key.open(b"name", sealed) == b"secret"
    with pytest.raises(PoolKeyRefused, match="is not what the pool key"):
        key.open(b"other", sealed)


def test_without_a_file_nothing_is_sealed(file):
    plain = PoolKey().seal(b"name", b"secret")
    assert plain == b"\x00secret"
    assert PoolKey(file).open(b"name", plain) == b"secret"
    assert PoolKey().is_newest(plain)
    assert not PoolKey(file).is_newest(plain)


def test_a_missing_key_is_named_and_found_once_it_is_added(file):
    sealed = PoolKey(file).seal(b"name", b"secret")
    with pytest.raises(PoolKeyRefused, match=f"{OLD_FINGERPRINT}: name its file with --pool-key"):
        PoolKey().open(b"name", sealed)
    file.write_text(f"{NEW}\n")
    key = PoolKey(file)
    with pytest.raises(PoolKeyRefused, match=f"`lost {OLD_FINGERPRINT}`"):
        key.open(b"name", sealed)
    file.write_text(f"{NEW}\r\n{OLD}  # until March\r\n")
    assert key.open(b"name", sealed) == b"secret"
    assert not key.is_newest(sealed)
    assert key.is_newest(key.seal(b"name", b"secret"))


def test_what_a_lost_key_sealed_is_given_up(file):
    sealed = PoolKey(file).seal(b"name", b"secret")
    file.write_text(f"{NEW}\nlost {OLD_FINGERPRINT}\n")
    assert PoolKey(file).open(b"name", sealed) is None


@pytest.mark.parametrize(
    "content, said",
    [
        (None, "the pool key cannot be read: .*pool-key: No such file"),
        (f"lost {OLD_FINGERPRINT}\n", "pool-key has no key"),
        (f"{NEW}\nlost it\n", "pool-key, line 2: not 32 bytes"),
    ],
)
def test_a_bad_file_is_named_with_line_and_cause(file, content, said):
    file.unlink() if content is None else file.write_text(content)
    with pytest.raises(PoolKeyRefused, match=said):
        PoolKey(file)
