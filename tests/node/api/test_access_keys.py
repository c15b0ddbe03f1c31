"""Access keys: where they come from, what is refused, and how a changed file is taken over."""

from __future__ import annotations

import logging
import os
from pathlib import Path, PosixPath
from types import SimpleNamespace

import pytest

from stator_node.api import access_keys
from stator_node.api.access_key_forms import ENVIRONMENT_VARIABLE
from stator_node.api.access_keys import AccessKey, AccessKeys, AccessKeysRefused
from support.machine.file_descriptors import no_descriptor_left


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "keys"
    path.touch(mode=0o600)
    return path


def change(path: Path, text: str) -> None:
    """Write the file so that it looks changed a while ago, however coarse its clock is."""
    before = path.stat()
    path.write_text(text)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns - 10_000_000_000))


def test_lines_of_a_file_are_key_pairs(path: Path) -> None:
    path.write_text("# who\n\nAKIA1 one\n  AKIA2\ttwo/2+=  \n")
    keys = AccessKeys.from_file(path)

    assert keys.find("AKIA1") == AccessKey("AKIA1", "one")
    assert keys.find("AKIA2") == AccessKey("AKIA2", "two/2+=")
    assert keys.find("AKIA3") is None
    assert not keys.accepts_any


def test_json_has_the_members_that_aws_prints_for_temporary_credentials(path: Path) -> None:
    path.write_text(
        '[{"AccessKeyId":"A","SecretAccessKey":"s","SessionToken":"t",'
        '"Expiration":"2027-01-15T08:00:00Z"},{"AccessKeyId":"B","SecretAccessKey":"s2"}]'
    )
    keys = AccessKeys.from_file(path)

    assert keys.find("A") == AccessKey("A", "s", "t", 1_800_000_000.0)
    assert keys.find("B") == AccessKey("B", "s2")


def test_the_environment_holds_pairs_with_colons() -> None:
    keys = AccessKeys.from_environment("id:secret, id2:with:colon ,")

    assert keys.find("id") == AccessKey("id", "secret")
    assert keys.find("id2") == AccessKey("id2", "with:colon")


def test_a_file_goes_before_the_environment_and_without_both_any_key_is_taken(path: Path) -> None:
    path.write_text("AKIA1 one\n")
    environment = {ENVIRONMENT_VARIABLE: "AKIA2:two"}

    assert AccessKeys.load(path, environment).find("AKIA2") is None
    assert AccessKeys.load(None, environment).find("AKIA2") is not None
    assert AccessKeys.load(None, {}).accepts_any
    assert AccessKeys.load(None, {ENVIRONMENT_VARIABLE: " "}).accepts_any


@pytest.mark.parametrize(
    "text, reason",
    [
        ("AKIA1 one two\n", "line 1: not `ID SECRET`"),
        ("AKIA1 one\nAKIA1 two\n", "line 2: AKIA1 is there twice"),
        ('"a/b" "one"\n', "line 1: an access key id .* has no slashes"),
        ("", "is empty"),
        ("# nobody\n", "holds no access key"),
        ("[]", "holds no access key"),
        ("A\0 \0s\0", "line 1: the file begins with a zero byte"),
        ("[\n1]", "line 2: not an object"),
        ("[", "neither YAML nor JSON"),
        ('{"AccessKeyId":"A"}', "line 1: SecretAccessKey is missing"),
        ('{"AccessKeyId":"A","SecretAccessKey":""}', "SecretAccessKey is missing"),
        (
            '{"AccessKeyId":"A","SecretAccessKey":"s","Expiration":"soon"}',
            "line 1: Expiration is not ISO 8601",
        ),
    ],
)
def test_a_file_that_makes_no_sense_is_refused_with_the_place(
    path: Path, text: str, reason: str
) -> None:
    path.write_text(text)

    with pytest.raises(AccessKeysRefused, match=reason):
        AccessKeys.from_file(path)


def test_a_missing_file_and_a_pair_without_colon_are_refused(tmp_path: Path) -> None:
    with pytest.raises(AccessKeysRefused):
        AccessKeys.from_file(tmp_path / "none")
    with pytest.raises(AccessKeysRefused):
        AccessKeys.from_environment("id")


def test_a_changed_file_is_taken_over_and_the_generation_tells(path: Path) -> None:
    path.write_text("AKIA1 one\n")
    keys = AccessKeys.from_file(path)
    changes: list[None] = []
    keys.watch(lambda: changes.append(None))
    keys.reload()
    assert len(changes) == 0

    change(path, "AKIA2 two\n")
    keys.reload()

    assert len(changes) == 1
    assert keys.find("AKIA1") is None
    assert keys.find("AKIA2") is not None


@pytest.mark.parametrize(
    "text, left",
    [
        ("AKIA2 two\nAKIA3\nAKIA4 new\n", ["AKIA2"]),
        ('# AKIA1 one\n"AKIA2" "two" # bob\n/*\nAKIA1 one\n*/\ntypo\n', ["AKIA2"]),
        ("revoked AKIA1 one\nAKIA2 two\n", ["AKIA2"]),
        ("AKIA1 other\nAKIA2 two\ntypo\n", ["AKIA2"]),
        ("AKIA1 other\nAKIA1 one\nAKIA2 two\n", ["AKIA2"]),
        ("AKIA2 two\n<!--\nAKIA1 one\n-->\n", ["AKIA2"]),
        ("// AKIA1 one\nAKIA2 two\n", ["AKIA2"]),
        ('[{"AccessKeyId": "AKIA2",\n"SecretAccessKey": "two"}', []),
        ("AKIA2 two\0", []),
        ("", []),
    ],
)
def test_a_faulty_file_leaves_only_keys_that_stand_there_unchanged(path, caplog, text, left):
    path.write_text("AKIA1 one\nAKIA2 two\n")
    keys = AccessKeys.from_file(path)
    changes: list[None] = []
    keys.watch(lambda: changes.append(None))

    change(path, text)
    keys.reload()
    keys.reload()

    assert [each for each in ("AKIA1", "AKIA2", "AKIA4") if keys.find(each)] == left
    assert len(changes) == caplog.text.count("Until that is corrected") == 1
    change(path, "AKIA1 one\n")
    keys.reload()
    assert keys.find("AKIA1")


@pytest.mark.parametrize("spoil", [Path.unlink, lambda path: path.write_text("")])
def test_a_file_may_be_half_written_for_a_second_and_no_longer(path, monkeypatch, spoil):
    path.write_text("AKIA1 one\n")
    keys = AccessKeys.from_file(path)
    spoil(path)
    began = (path if path.exists() else path.parent).stat().st_mtime

    for seconds, is_taken in ((0.5, True), (1.5, False)):
        monkeypatch.setattr(access_keys, "time", SimpleNamespace(time=lambda s=seconds: began + s))
        keys.reload()
        assert (keys.find("AKIA1") is not None) == is_taken
        os.utime(path if path.exists() else path.parent, (began + 1.4, began + 1.4))


def test_a_file_that_others_can_read_is_warned_about_once(
    path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    path.write_text("AKIA1 one\n")
    path.chmod(0o644)
    keys = AccessKeys.from_file(path)
    change(path, "AKIA2 two\n")
    with caplog.at_level(logging.WARNING):
        keys.reload()

    warnings = [record for record in caplog.records if "can be read by others" in record.message]
    assert len(warnings) == 1


def test_a_secret_never_shows_in_a_printed_key() -> None:
    key = AccessKey("AKIA1", "very secret", "very token")

    assert "very" not in repr(key)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_byte_order_mark_is_no_part_of_a_key(path, encoding):
    path.write_bytes("\ufeffAKIA1 one\r\n".encode(encoding))

    assert AccessKeys.from_file(path).find("AKIA1") == AccessKey("AKIA1", "one")


def test_a_variable_that_is_set_and_holds_no_key_is_refused():
    with pytest.raises(AccessKeysRefused, match="holds no access key"):
        AccessKeys.load(None, {ENVIRONMENT_VARIABLE: ","})


def test_a_comment_revokes_the_last_key(path, caplog):
    path.write_text("AKIA1 one\n")
    keys = AccessKeys.from_file(path)

    change(path, "# AKIA1 one\n")
    keys.reload()
    assert keys.find("AKIA1") is None
    assert not keys.accepts_any
    assert "every request is refused" in caplog.text


def test_a_key_is_revoked_although_the_file_could_not_be_opened_at_first(path, caplog):
    path.write_text("AKIA1 one\n")
    keys = AccessKeys.from_file(path)

    change(path, "AKIA2 two\n")
    with no_descriptor_left():
        keys.reload()
        keys.reload()
    keys.reload()

    assert keys.find("AKIA1") is None and keys.find("AKIA2")
    assert caplog.text.count("Until that is corrected") == 1


def test_a_key_is_revoked_although_the_file_changed_while_it_was_first_read(path):
    class ChangedAfterReading(PosixPath):
        def read_bytes(self):
            content = super().read_bytes()
            change(path, "AKIA2 two\n")
            return content

    path.write_text("AKIA1 one\n")
    keys = AccessKeys.from_file(ChangedAfterReading(path))
    assert keys.find("AKIA1") is not None

    keys.reload()

    assert keys.find("AKIA1") is None
