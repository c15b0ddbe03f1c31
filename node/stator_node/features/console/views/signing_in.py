"""Signing in with an access key, and out."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from aiohttp import web

from stator_node.api.access_key_forms import AccessKey
from stator_node.features.console.client.api import Refused
from stator_node.features.console.web.console import SIGN_IN, SIGN_OUT, cookie_of
from stator_node.features.console.web.visit import BadInput, Routes, Visit

routes = Routes()

_OWN_PAGE: Final = re.compile(r"/(?![/\\])[!-~]*")
_SENDABLE: Final = re.compile(r"[!-~]*")


@routes.get(SIGN_IN)
async def form(visit: Visit) -> web.Response:
    has_ended = cookie_of(visit.request) in visit.request.cookies and not visit.is_signed_in
    return visit.page("signing_in/form.html", has_ended=has_ended)


@routes.post(SIGN_IN)
async def sign_in(visit: Visit) -> web.Response:
    name, secret = visit.required("id", "The key's id"), visit.required("secret", "The secret")
    token = visit.text("token").strip()
    if not _SENDABLE.fullmatch(name + token):
        raise BadInput("A key's id and a token have no spaces, and only ASCII.", "id")
    if "/" in name or "," in name:  # The server would quote it, and it may be the secret.
        raise BadInput("A key's id has no slash or comma. Is this its secret?", "id")
    key = AccessKey(name, secret, token or None)
    try:
        await replace(visit.api, key=key)("sts:GetCallerIdentity")
    except Refused as refused:
        if refused.is_bad_key:  # The server's own text may quote what was signed.
            raise BadInput("The server does not take this key, or it has expired.", "id") from None
        raise
    request, wanted = visit.request, visit.text("next")
    response = visit.done(wanted if _OWN_PAGE.fullmatch(wanted) else "/")
    is_tls = request.headers.get("Origin", "").startswith("https:")
    visit.sessions.end(request.cookies.get(cookie_of(request), ""))
    session = visit.sessions.begin(key)
    response.set_cookie(cookie_of(request), session, httponly=True, samesite="Lax", secure=is_tls)
    return response


@routes.post(SIGN_OUT)
async def sign_out(visit: Visit) -> web.Response:
    visit.sessions.end(visit.request.cookies.get(cookie := cookie_of(visit.request), ""))
    response = visit.done("/")
    response.del_cookie(cookie)
    return response
