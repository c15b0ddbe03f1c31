"""What a flag's URL gives a target, and that no complaint shows a secret."""

import pytest

from stator_node.features.triggers.targets import binding
from stator_node.features.triggers.targets.credentials import KEY_ID, SECRET
from support.triggers import made_up_protocol


@pytest.fixture(autouse=True)
def protocol(monkeypatch):
    made_up_protocol.install(monkeypatch)


def test_user_and_password_leave_the_url():
    target = binding.of_flag("made-up+http://me:h%2Fush@[::1]:1/index?a=%20", None)

    assert target.url == "http://[::1]:1/index?a=%20"
    assert target.headers == {"username": "me", "password": "h/ush"}


def test_a_folder_keeps_the_password_off_the_command_line(tmp_path):
    (tmp_path / "password").write_text("hush\n")

    target = binding.of_flag(f"made-up+http://me@h/?credentials={tmp_path}&a=b", None)

    assert (target.url, target.headers) == ("http://h/?a=b", {"username": "me", "password": "hush"})


def test_the_nearest_credentials_of_aws_count_and_none_is_lent_unasked(tmp_path, monkeypatch):
    monkeypatch.setenv(KEY_ID, "variable")
    monkeypatch.setenv(SECRET, "of the variable")
    for name in ("own", "common"):
        (tmp_path / name).mkdir()
        (tmp_path / name / KEY_ID).write_text(name)
    url, common = "made-up+http://h/signed", tmp_path / "common"

    assert binding.of_flag(url, None).headers[KEY_ID] == "variable"
    assert binding.of_flag(url, common).headers == {KEY_ID: "common"}
    assert binding.of_flag(f"{url}?credentials={tmp_path}/own", common).headers == {KEY_ID: "own"}
    assert binding.target_of(url, {}).headers == {}


@pytest.mark.parametrize(
    "rest,said",
    [
        ("me:hush/hush@h/", "%2F"),
        ("me:1/hush@h/", "%2F"),
        ("me:hush#@h/", "%2F"),
        ("me:hush@h/signed", "takes no user"),
        (":hush@h/", "no username"),
        ("me:hush@h/?credentials=absent", "has none of the files"),
        ("me:hush@h/?ca=absent", "no certificate"),
        (f"me:hush@h/?ca={__file__}", "no certificate"),
    ],
)
def test_a_wrong_url_is_refused(rest, said):
    with pytest.raises(ValueError, match=said) as raised:
        binding.of_flag(f"made-up+https://{rest}", None)

    assert "hush" not in str(raised.value)
