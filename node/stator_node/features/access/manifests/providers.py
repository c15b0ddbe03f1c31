"""Reads a token issuer from a file. On Kubernetes the operator supplies the cluster's.

URL, with or without https://: {audiences: [NAME], jwks: its public key set}
"""

from __future__ import annotations

import json
from typing import Any

from stator_core.features.access.accounts import declared
from stator_core.located import FileRefused, Members, place_of
from stator_node.features.access.sessions import web_tokens


def provider_of(url: str, spec: Members, number: str) -> tuple[str, dict[str, Any]]:
    """Its name, and its members in a declaration. Raises FileRefused."""
    name = url.removeprefix("https://").rstrip("/")

    def refused(member: str, cause: str) -> FileRefused:
        return FileRefused(place_of(spec, [member]), f"provider {name}: {cause}")

    for member in spec.keys() - {"audiences", "jwks"}:
        raise refused(member, f"there is no member {member}, only audiences and jwks")
    audiences, jwks = spec.get("audiences"), spec.get("jwks")
    if not audiences:
        raise refused("audiences", "give it audiences: a token must have one of them as its aud")
    text = jwks if isinstance(jwks, str) else json.dumps(jwks)
    members = {"audiences": [audiences] if isinstance(audiences, str) else audiences, "jwks": text}
    for problem in declared.read({"providers": {name: members}}, number)[1]:
        raise refused(problem.message.partition(":")[0], problem.message)
    if not web_tokens.public_keys(text):
        cause = f"jwks must be a key set with a public key for {', '.join(web_tokens.ALGORITHMS)}"
        raise refused("jwks", cause)
    return name, members
