"""Why was this refused? For those who may read policies, and for those who may not."""

import shlex

import pytest

from stator_node.cli import commands
from stator_node.features.console.views.refusals import Question
from support.access.access_policies import allow, deny, only_keys
from support.console.console_visitor import Visitor

WHY = "Why was this refused?"
EXPLAINING = allow(["dynamodb:StatorExplainAccess", "iam:SimulatePrincipalPolicy"])


def test_a_refusal_leads_to_the_statement_that_made_it(closed):
    name, *key = closed.user(EXPLAINING, deny("dynamodb:StatorDescribe*", Sid="NoPool"))
    visitor = Visitor(closed.url).sign_in(*key)

    shown = visitor.get(visitor.get("/pool").link(WHY))

    assert f"Statement 2 (NoPool) of the identity policy user_{name}_own applies" in shown.text
    assert f'name="who" value="{name}"' in shown.html
    assert 'name="action" value="dynamodb:StatorDescribePool"' in shown.html


def test_who_may_not_ask_learns_what_would_allow_it_and_whom_to_ask(closed):
    visitor = Visitor(closed.url).sign_in(*closed.session("plain"))

    shown = visitor.get(visitor.get("/pool").link(WHY))

    assert shown.status == 200
    assert '"Effect": "Allow", "Action": "dynamodb:StatorDescribePool"' in shown.text
    assert "stator access explain dynamodb:StatorDescribePool --role=plain/one" in shown.text
    assert "Ask an administrator" in visitor.post("/access/why", who="a", action="Scan").text
    assert 'value="plain/one"' in visitor.get("/access/why").html


def test_a_condition_that_fails_is_shown_with_its_values(closed):
    name, _, _ = closed.user(allow("dynamodb:GetItem", Condition=only_keys("${aws:username}")))
    visitor, context = closed.administrator(), "\ndynamodb:LeadingKeys = <b>\n"
    text = f"User: arn:aws:iam::1:user/a/{name} is not authorized to perform: dynamodb:GetItem"

    shown = visitor.post(
        "/access/why", who=name, action="GetItem", resource="Music", context=context
    )

    assert f"${{aws:username}} is {name} The request has <b>" in shown.text
    assert "alone do not explain this refusal" in visitor.get("/access/why", refusal=text).text


@pytest.mark.parametrize(
    "fields,said",
    [
        ({"who": ""}, 'data-field="who"'),
        ({"request": "\n{\n,"}, 'data-field="request" data-line="3"'),
        ({"request": "[" * 100_000}, 'data-field="request"'),
        ({"context": "a=b\nc"}, 'data-field="context" data-line="2"'),
        ({}, "nobody cannot be found"),
    ],
)
def test_a_wrong_question_is_shown_at_its_place(closed, fields, said):
    shown = closed.administrator().post(
        "/access/why", **{"who": "nobody", "action": "Scan"} | fields
    )

    assert (shown.status, said in shown.html) == (400, True)


@pytest.mark.parametrize(
    "text,said",
    [
        ("<script>", "names no user and action"),
        ("User: a:user/<script> is not authorized to perform: a:B <script>", "cannot be found"),
        ("User: a:root is not authorized to perform: a:B with an explicit deny", "A Deny applies"),
    ],
)
def test_any_text_leaves_a_form_to_fill(closed, text, said):
    shown = closed.administrator().get("/access/why", refusal=text)

    assert (shown.status, said in shown.text, "<script>" in shown.html) == (200, True, False)


def test_the_command_asks_the_same():
    question = Question("role", "a/$(b)", "GetItem", "", '{"it": "\'s"}', "k=v w")

    settings = commands.parse(shlex.split(question.command)[1:])

    assert (settings.role, settings.request) == (question.who, question.request)
    assert settings.context == [("k", "v w")]
