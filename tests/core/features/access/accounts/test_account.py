"""An account as gateways get it, and whom its names and ARNs stand for."""

import orjson
import pytest

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import AccountPolicy, Key, User
from support.access.accounts import ARN, NUMBER, document

ANN = User(name="ann", id="1", path="/shop/", groups=("staff",))


@pytest.mark.parametrize(
    "more, form", [([], 1), ([AccountPolicy(name="p", document=document())], 2)]
)
def test_only_account_policies_need_a_format_that_old_gateways_refuse(more, form):
    sent = orjson.loads(orjson.dumps(Account.of(NUMBER, [ANN], more, "v", b"secret").members()))

    read = Account.from_members(sent)

    assert (sent["format"], list(read.entities()), read.secret) == (form, [ANN, *more], b"secret")
    with pytest.raises(ValueError, match="unknown format 3"):
        Account.from_members(sent | {"format": 3})


@pytest.mark.parametrize(
    "user_id, is_declared, user", [("1", False, ANN), ("0", False, None), ("1", True, None)]
)
def test_a_key_does_not_pass_to_another_user_of_the_same_name(user_id, is_declared, user):
    key = Key(name="AKIA", user="ann", user_id=user_id, secret="s", is_declared=is_declared)

    assert Account.of(NUMBER, [ANN]).user_of(key) == user


def test_an_arn_must_have_the_right_path_and_account():
    arns = f"{ARN}user/shop/ann", f"{ARN}user/ann", "arn:aws:iam::999999999999:user/shop/ann"

    assert [Account.of(NUMBER, [ANN]).at(User, each) for each in arns] == [ANN, None, None]
