"""Why was this refused? StatorExplainAccess says, or else the refusal's own text."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import dataclass, replace
from typing import Final

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Refused
from stator_node.features.console.web.visit import BadInput, Routes, Visit

routes = Routes()

_REFUSAL: Final = re.compile(
    r"User: (?P<arn>\S+) is not authorized to perform: (?P<action>[\w-]+:\w+)"
    r"(?: on resource: (?P<resource>\S+))?(?P<reason>.*)",
    re.DOTALL,
)
_USER: Final = re.compile(r":user/(?:\S*/)?([^/]+)$")
_ROLE: Final = re.compile(r":assumed-role/(.+)")


@dataclass(frozen=True, slots=True)
class Question:
    """What the user asks about. `who` is a user's name, or a role's with an optional `/SESSION`."""

    kind: str = "user"
    who: str = ""
    action: str = ""
    resource: str = ""
    request: str = ""
    context: str = ""

    def members(self) -> Json:
        """Return the members of StatorExplainAccess for this question. Raises BadInput."""
        try:
            json.loads(self.request or "{}", parse_int=str)
        except json.JSONDecodeError as error:
            said = f"The request is not valid JSON at line {error.lineno}: {error.msg}."
            raise BadInput(said, "request", error.lineno) from None
        except RecursionError:
            raise BadInput("The request is nested too deeply.", "request") from None
        context: dict[str, list[str]] = {}
        for key, value in self._pairs():
            context.setdefault(key.lower(), []).append(value)
        role, _, session = self.who.partition("/")
        of_role = {"RoleName": role, "RoleSessionName": session or None}
        about = {"Request": self.request} if self.request else {"Resource": self.resource or None}
        who = of_role if self.kind == "role" else {"UserName": self.who}
        return {**who, "Action": self.action, **about, "Context": context}

    @property
    def command(self) -> str:
        words = [f"--{self.kind}={self.who}"]
        words += [
            f"--request={self.request}" if self.request else f"--resource={self.resource or '*'}"
        ]
        words += [f"--context={key}={value}" for key, value in self._pairs()]
        return shlex.join(["stator", "access", "explain", self.action, *words])

    def _pairs(self) -> list[tuple[str, str]]:
        pairs = []
        for number, line in enumerate(self.context.splitlines(), 1):
            key, equals, value = line.partition("=")
            if equals and key.strip():
                pairs.append((key.strip(), value.strip()))
            elif line.strip():
                raise BadInput(f"Line {number} is not KEY=VALUE.", "context", number)
        return pairs


@routes.get("/access/why")
async def form(visit: Visit) -> web.Response:
    text = visit.text("refusal").strip()
    if found := _REFUSAL.search(text):
        about = {"action": found["action"], "resource": found["resource"] or ""}
        question = replace(_of_principal(found["arn"]), **about)
    elif visit.text("who"):
        question = Question(_kind(visit), visit.text("who"))
    else:
        question = _of_principal((await visit.api("sts:GetCallerIdentity"))["Arn"])
    shown = await _explained(visit, question) if found and question.who else {}
    refusal = found and found.groupdict()
    return visit.page("refusals/why.html", text=text, refusal=refusal, question=question, **shown)


@routes.post("/access/why")
async def explain(visit: Visit) -> web.Response:
    who, action = visit.required("who", "The name"), visit.required("action", "The action")
    request = visit.text("request") if visit.text("request").strip() else ""
    given = visit.text("resource").strip(), request, visit.text("context")
    question = Question(_kind(visit), who, action, *given)
    shown = await _explained(visit, question)
    if (problem := shown.get("problem")) and not problem.is_denied:
        raise problem
    return visit.page("refusals/answer.html", question=question, **shown)


async def _explained(visit: Visit, question: Question) -> Json:
    """Return the `answer`, or the `problem` with the question. Raises Problem for any other."""
    try:
        return {"answer": await visit.api("StatorExplainAccess", **question.members())}
    except Refused as refused:
        if refused.is_bad_key:
            raise
        return {"problem": refused}


def _kind(visit: Visit) -> str:
    return "role" if visit.text("kind") == "role" else "user"


def _of_principal(arn: str) -> Question:
    """Begin a question about a principal. It names nobody for an administrator."""
    if found := _ROLE.search(arn):
        return Question("role", found[1])
    return Question("user", found[1] if (found := _USER.search(arn)) else "")
