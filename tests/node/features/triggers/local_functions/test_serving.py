"""The environment that a local function's handler gets."""

from __future__ import annotations

from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.serving import environment_of, of_lambda


def test_a_handler_gets_this_server_and_none_of_its_keys() -> None:
    own = {"STATOR_ACCESS_KEYS": "a:b", "AWS_ENDPOINT_URL_DYNAMODB": "x", "AWS_PROFILE": "mine"}

    assert environment_of(own, "http://here", "eu-west-1", takes_any_key=True) == {
        "AWS_PROFILE": "mine",
        "AWS_ENDPOINT_URL": "http://here",
        "AWS_REGION": "eu-west-1",
        "AWS_DEFAULT_REGION": "eu-west-1",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    assert "AWS_ACCESS_KEY_ID" in environment_of({}, "", "", takes_any_key=True)
    assert "AWS_ACCESS_KEY_ID" not in environment_of({}, "", "", takes_any_key=False)


def test_a_functions_own_variables_do_not_replace_lambdas() -> None:
    own = ("TABLE", "Music"), ("_HANDLER", "other.handler")

    given = of_lambda(FunctionSettings("f", 3, 1, handler="app.handler", environment=own))

    assert (given["TABLE"], given["_HANDLER"]) == ("Music", "app.handler")
