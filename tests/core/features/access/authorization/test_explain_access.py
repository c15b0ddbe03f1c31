"""StatorExplainAccess: implied permissions, and the bounds of a question."""

import json
from dataclasses import replace

import pytest

from stator_core.features.access.authorization.explain_access import answer
from support.access.accounts import NUMBER, Iam, document, refused
from support.access.readers import READERS
from support.access.required import ON, lookup_of


def explained(*policies, **question):
    iam = Iam()
    iam.CreateUser(UserName="ann")
    for number, text in enumerate(policies):
        iam.PutUserPolicy(UserName="ann", PolicyName=str(number), PolicyDocument=text)
    body = {"UserName": "ann", "Action": "GetItem"} | question
    return answer(body, iam.book.account, replace(lookup_of(), account=NUMBER), READERS, {})


def test_an_implied_permission_is_shown_only_where_it_is_denied():
    question = {"Action": "StatorCancelRestore", "Request": json.dumps(ON)}
    deleting = document(action="dynamodb:DeleteTable")

    allowed = explained(deleting, **question)
    denied = explained(deleting, document("Deny", "dynamodb:Stator*"), **question)

    assert (allowed["Allowed"], len(allowed["Results"])) == (True, 1)
    assert (denied["Allowed"], denied["Results"][1]["Decision"]) == (False, "explicitDeny")


@pytest.mark.parametrize(
    "question, words",
    [
        ({"RoleName": "app"}, "either a UserName or a RoleName"),
        ({"UserName": None}, "either a UserName or a RoleName"),
        ({"UserName": ""}, "1 to 64 characters"),
        ({"Action": "Get*"}, "Action must be one such as"),
        ({"Request": "{}", "Resource": "Music"}, "leave Resource out"),
        ({"Request": "[]"}, "must be a JSON object"),
        ({"Resource": "a" * 2_049}, "may have 2048 characters"),
        ({"Context": {"aws:TagKeys": ["a"] * 129}}, "may have 128 values"),
        ({"Context": {"aws:UserAgent": ["a" * 2_049]}}, "2048 characters each"),
    ],
)
def test_a_question_that_is_unclear_or_too_large_is_refused(question, words):
    with refused("ValidationException", words):
        explained(**question)
