"""Changes of the files: taken when they are whole and sound."""

from __future__ import annotations

import pytest

from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.manifests.file_watcher import AccessFiles
from stator_node.memory import ManualClock, MemoryItemStore
from support.machine.file_descriptors import no_descriptor_left

NUMBER = "111122223333"
ANN = "users:\n  ann:\n    keys: [{id: ID, secret: hush}]\n"
POLICY = '{"Statement": {"Effect": "Allow", "Action": "dynamodb:%s", "Resource": "*"}}'


class Followed:
    def __init__(self, folder):
        self.file = folder / "access.yaml"
        self.file.write_text(ANN)
        self.book = AccountStore(MemoryItemStore(), print, ManualClock(), NUMBER)
        self.files = AccessFiles(self.file, NUMBER)
        self.files.hand_to(self.book, "ADMIN".__eq__)

    def after(self, looks):
        for _ in range(looks):
            self.files.take(self.files.look())
        return self.book.account


@pytest.fixture
def followed(tmp_path):
    return Followed(tmp_path)


def test_a_file_that_still_grows_is_not_taken(followed):
    before = followed.after(2)
    for text in ("users:\n", "users:\n  bob:\n", "users:\n  bob:\n  eve:\n"):
        followed.file.write_text(text)
        assert followed.after(1) is before

    assert list(followed.after(1).users) == ["bob", "eve"]
    assert followed.book.account.keys == {}


@pytest.mark.parametrize("text", ["", ANN[:-4], ANN + "    policies: [gone]", None])
def test_a_bad_file_changes_nothing_and_is_logged_once(followed, caplog, text):
    before = followed.book.account
    followed.file.unlink() if text is None else followed.file.write_text(text)

    assert followed.after(5) is before
    (said,) = caplog.messages
    assert said.startswith(f"access unchanged: {followed.file}") and "hush" not in said
    followed.file.write_text(ANN.replace("ID", "NEW"))
    assert list(followed.after(2).keys) == ["NEW"]


def test_a_policy_beside_it_is_followed_also_when_it_comes_later(followed):
    followed.file.write_text(ANN + "policies: {p: p.json}")
    assert followed.after(4).policies == {}

    for action in ("Scan", "Query"):
        followed.file.with_name("p.json").write_text(POLICY % action)
        assert action in followed.after(2).policies["p"].document


def test_a_key_that_is_an_administrators_too_is_told_of(followed, caplog):
    followed.file.write_text(ANN.replace("ID", "ADMIN"))
    followed.after(2)

    assert "ADMIN is an administrator's key too" in caplog.text


def test_a_key_is_revoked_although_the_file_could_not_be_opened_at_first(followed, caplog):
    followed.file.write_text(ANN.replace("ID", "NEW"))
    with no_descriptor_left():
        followed.after(4)

    assert list(followed.after(2).keys) == ["NEW"]
    assert caplog.text.count("access unchanged") == 1
