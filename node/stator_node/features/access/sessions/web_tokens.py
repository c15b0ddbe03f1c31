"""Verifies OpenID Connect tokens offline, with the keys of the account's providers.

Invariants: nothing is fetched, whatever a token names; the algorithm follows from the provider's
key, never from the token, and is never a symmetric one; no error repeats a token's text.

Kubernetes' TokenReview is not used, because it would put the API server on clients' path.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core.features.access.accounts.entities import Provider
from stator_core.features.access.sessions.session import SKEW_SECONDS, WebIdentity
from stator_core.services import ServiceError

if TYPE_CHECKING:
    from jwt import PyJWK

ALGORITHMS: Final = ("RS256", "RS384", "RS512", "ES256", "ES384", "ES512")
KEYS_TRIED_MAX: Final = 3  # for a token that names none
SUBJECT_CHARACTERS_MAX: Final = 512
# PyJWT would read the machine's clock; `_times` is given the gateway's.
_OPTIONS: Final[Any] = {
    "require": ["exp", "iat", "sub"],
    "verify_exp": False,
    "verify_iat": False,
    "verify_nbf": False,
    "enforce_minimum_key_length": True,
}


def invalid(message: str) -> ServiceError:
    return ServiceError("InvalidIdentityTokenException", message, "InvalidIdentityToken")


def verified(token: str, providers: Mapping[str, Provider], now: float) -> WebIdentity:
    """Verify a token, and return its identity.

    Raises ServiceError with the code InvalidIdentityToken or ExpiredTokenException.
    """
    import jwt

    try:
        claimed = jwt.decode_complete(token, options={"verify_signature": False})
    except jwt.PyJWTError, ValueError, RecursionError:
        raise invalid("The ID Token provided is not a valid JWT.") from None
    issuer = claimed["payload"].get("iss")
    name = issuer.removeprefix("https://").rstrip("/") if isinstance(issuer, str) else ""
    provider = providers.get(name)
    if provider is None:
        raise invalid("No OpenIDConnect provider found in your account for the token's issuer")
    key_id = claimed["header"].get("kid")
    keys = [key for key in public_keys(provider.jwks) if key_id in (None, key.key_id)]
    if not keys:
        raise invalid(f"The provider {name} has no key of the token's kid")
    for key in keys[:KEYS_TRIED_MAX]:
        try:
            claims = jwt.decode(
                token, key, [key.algorithm_name], _OPTIONS, audience=provider.audiences
            )
        except jwt.InvalidSignatureError, jwt.InvalidAlgorithmError, jwt.InvalidKeyError:
            continue
        except jwt.InvalidAudienceError:
            raise invalid("Incorrect token audience") from None
        except jwt.MissingRequiredClaimError as error:
            raise invalid(f"Missing a required claim: {error.claim}") from None
        except jwt.PyJWTError:
            raise invalid("A claim of the token has the wrong type") from None
        return _identity(provider, claims, now)
    raise invalid("The token's signature is not that of the provider's key")


def _identity(provider: Provider, claims: dict[str, Any], now: float) -> WebIdentity:
    if not 0 < len(claims["sub"]) <= SUBJECT_CHARACTERS_MAX or not claims["sub"].isprintable():
        raise invalid(f"The subject must be 1 to {SUBJECT_CHARACTERS_MAX} printable characters")
    named = [claims["aud"]] if isinstance(claims["aud"], str) else claims["aud"]
    audience = next(each for each in provider.audiences if each in named)
    return WebIdentity(provider.name, claims["sub"], audience, *_times(claims, now))


def _times(claims: dict[str, Any], now: float) -> tuple[int, int]:
    times = claims["iat"], claims.get("nbf", 0), claims["exp"]
    if not all(type(each) in (int, float) and 0 <= each < 2**40 for each in times):
        raise invalid("The token's iat, nbf and exp must be seconds since 1970")
    issued, begins, ends = map(int, times)
    if now >= ends:
        raise ServiceError(
            "ExpiredTokenException",
            f"Token expired: current date/time {int(now)} must be before the expiration "
            f"date/time {ends}",
        )
    if max(issued, begins) > now + SKEW_SECONDS:
        raise invalid("The token is not valid yet")
    return issued, ends


@lru_cache(maxsize=128)
def public_keys(jwks: str) -> tuple[PyJWK, ...]:
    """Return the public keys of a key set that verify signatures by one of `ALGORITHMS`."""
    import jwt

    usable = []
    try:
        listed = list(orjson.loads(jwks)["keys"]) if jwks else []
    except ValueError, KeyError, TypeError:
        listed = []
    for members in listed:
        try:
            key = jwt.PyJWK(members)
        except jwt.PyJWTError, ValueError, KeyError, TypeError, AttributeError:
            continue
        is_public = "d" not in members
        if key.algorithm_name in ALGORITHMS and key.public_key_use in (None, "sig") and is_public:
            usable.append(key)
    return tuple(usable)
