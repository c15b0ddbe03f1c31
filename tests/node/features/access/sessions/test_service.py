"""STS's operations for keys; conformance/features/test_sessions.py asks them through boto3."""

import pytest

from stator_core.errors import AccessDeniedException, UnrecognizedClientException
from stator_node.api.access_keys import AccessKey, AccessKeys
from support.access.session_gateway import ADMINISTRATOR, Gateway, key_of
from support.access.web_identity import NUMBER, ROOT_ARN, allow

ANN = AccessKey("AKIAANN0000000000000", "anns-secret-of-some-length")
USERS = {"ann": {"inline": {"own": allow(["dynamodb:GetItem", "iam:*"], Resource="*")}}}


def keys(**changes):
    return {ANN.access_key_id: {"user": "ann", "secret": ANN.secret_access_key, **changes}}


@pytest.mark.parametrize("access_keys", [None, AccessKeys.any_key()], ids=["keys", "open"])
def test_an_administrator_is_the_root_and_so_is_its_session(access_keys):
    gateway = Gateway(access_keys)
    session = key_of(gateway.ask("GetSessionToken"))

    for key in (ADMINISTRATOR, session):
        said = gateway.ask("GetCallerIdentity", key)
        assert said == {"UserId": NUMBER, "Account": NUMBER, "Arn": ROOT_ARN}
    assert gateway.may(session, "dynamodb:DeleteTable")
    assert not gateway.may(session, "iam:CreateUser")


def test_a_users_session_has_the_users_rights_but_for_iam_and_begets_no_other():
    gateway = Gateway(users=USERS, keys=keys())
    session = key_of(gateway.ask("GetSessionToken", ANN))

    actions = ("dynamodb:GetItem", "dynamodb:Scan", "iam:CreateUser")
    assert [gateway.may(session, each) for each in actions] == [True, False, False]
    assert gateway.ask("GetCallerIdentity", session)["Arn"] == f"arn:aws:iam::{NUMBER}:user/ann"
    with pytest.raises(AccessDeniedException, match="with session credentials"):
        gateway.ask("GetSessionToken", session)


@pytest.mark.parametrize(
    "changed",
    [{}, keys(is_active=False), keys(secret="another-secret-of-some-length"), keys(ends=1)],
)
def test_a_users_session_goes_with_its_key(changed):
    gateway = Gateway(users=USERS, keys=keys())
    session = key_of(gateway.ask("GetSessionToken", ANN))
    gateway.caller(session)

    gateway.declare(users=USERS, keys=changed)

    with pytest.raises(UnrecognizedClientException):
        gateway.caller(session)


def test_a_session_does_not_outlast_its_key():
    gateway = Gateway(users=USERS, keys=keys(ends=1_800_001_000))

    assert key_of(gateway.ask("GetSessionToken", ANN)).expiration == 1_800_001_000


def test_a_session_of_an_open_server_is_worthless_once_it_has_keys():
    session = key_of(Gateway(AccessKeys.any_key()).ask("GetSessionToken"))

    with pytest.raises(UnrecognizedClientException):
        Gateway().caller(session)


def test_an_administrators_session_goes_when_the_key_leaves_the_file(tmp_path):
    file = tmp_path / "keys"
    file.write_text(f"{ADMINISTRATOR.access_key_id} {ADMINISTRATOR.secret_access_key}")
    gateway = Gateway(AccessKeys.from_file(file))
    session = key_of(gateway.ask("GetSessionToken"))
    gateway.caller(session)

    file.write_text("# none")
    gateway.clock.advance(1)

    with pytest.raises(UnrecognizedClientException):
        gateway.caller(session)
