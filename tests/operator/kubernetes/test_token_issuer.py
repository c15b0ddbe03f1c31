"""The cluster's issuer and its keys, from a server that answers as the API server does."""

from __future__ import annotations

import asyncio
import json

import pytest
from aiohttp import web

from fake_api import DirectConnection, refusal
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Unavailable
from stator_operator.kubernetes.token_issuer import RENEW_SECONDS, TokenIssuer


class Cluster:
    def __init__(self):
        self.kid, self.status, self.now, self.paths = "one", 200, 0.0, []
        self.issuer = TokenIssuer(KubernetesApi(DirectConnection(self.serve)), lambda: self.now)

    async def serve(self, request):
        self.paths.append(request.path)
        if self.status != 200:
            return refusal(self.status, "No", "no")
        if request.path == "/openid/v1/jwks":
            keys = {"keys": [{"kid": self.kid}]}
            return web.json_response(keys, content_type="application/jwk-set+json")
        return web.json_response({"issuer": "https://k8s.example/", "jwks_uri": "https://x/keys"})

    def kid_after(self, seconds):
        self.now += seconds
        found = asyncio.run(self.issuer.current())
        return found and json.loads(found.jwks)["keys"][0]["kid"]


def test_a_pool_gets_the_keys_from_the_api_server_and_an_audience_of_its_own():
    cluster = Cluster()

    found = asyncio.run(cluster.issuer.current())

    assert found.name == "k8s.example"
    assert found.provider("shop", "main") == {
        "audiences": ["stator:shop/main"],
        "jwks": '{"keys":[{"kid":"one"}]}',
    }
    assert cluster.paths == ["/.well-known/openid-configuration", "/openid/v1/jwks"]


def test_keys_are_renewed_and_outlast_an_api_server_that_is_away():
    cluster = Cluster()
    assert cluster.kid_after(0) == "one"
    cluster.kid = "two"

    assert cluster.kid_after(1) == "one"
    assert cluster.kid_after(RENEW_SECONDS) == "two"
    cluster.status = 503
    assert cluster.kid_after(RENEW_SECONDS) == "two"


def test_an_api_server_that_never_answered_is_not_taken_for_one_without_an_issuer():
    cluster = Cluster()
    cluster.status = 503
    with pytest.raises(Unavailable):
        cluster.kid_after(0)

    cluster.status = 404
    assert cluster.kid_after(0) is None
