"""A target's credentials: their names in `Target.headers`, reading them, and hiding them.

A directory has each as a file of that name, as a mounted Secret does.
"""

from __future__ import annotations

import base64
import os
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final
from urllib.parse import unquote, urlsplit

from stator_core import text_files
from stator_core.features.triggers import trigger
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Target

KEY_ID: Final = trigger.KEY_ID
SECRET: Final = trigger.SECRET
TOKEN: Final = trigger.TOKEN
USER: Final = trigger.USER
PASSWORD: Final = trigger.PASSWORD
API_KEY: Final = trigger.API_KEY
AUTHORITY: Final = trigger.AUTHORITY
OF_AWS: Final = KEY_ID, SECRET, TOKEN
NAMES: Final = *trigger.CREDENTIALS, AUTHORITY
LEFT_OUT: Final = "(left out)"
_START_CHARACTERS: Final = 16  # by which a secret is known whose end was cut off


def read(folder: Path | None, names: Iterable[str]) -> dict[str, str]:
    """Read the named credentials that exist, from `folder` or else the environment.

    Raises ValueError.
    """
    return {name: value for name in names if (value := _value(folder, name))}


def of_aws(secrets: Mapping[str, str], where: str = "its credentials") -> dict[str, str]:
    """Return AWS's credentials as the headers of a target that signs. Raises ValueError."""
    found = {name: secrets[name] for name in OF_AWS if name in secrets}
    for name in (KEY_ID, SECRET):
        if name not in found:
            raise ValueError(f"there is no {name} in {where}")
    for name, value in found.items():
        if not re.fullmatch(r"[!-~]+", value):
            raise ValueError(f"{name} is not one word of ASCII in {where}")
    return found


def sent_headers(target: Target) -> Mapping[str, str]:
    """Return the headers to send.

    A function gets all, whatever their names. Other targets get a user and password as Basic
    authentication.
    """
    if target.protocol in ("invoke", "cloudevents"):
        return target.headers
    sent = {name: value for name, value in target.headers.items() if name not in NAMES}
    if USER in target.headers:
        pair = f"{target.headers[USER]}:{target.headers.get(PASSWORD, '')}"
        sent["Authorization"] = f"Basic {base64.b64encode(pair.encode()).decode()}"
    return sent


def without_secrets(outcome: Outcome, target: Target) -> Outcome:
    """Remove credentials from an outcome.

    A target's error may quote one, and goes into statuses and dead letters.
    """
    if outcome.problem is None and not outcome.refused:
        return outcome
    if (pattern := _pattern(target)) is None:
        return outcome
    return outcome._replace(
        problem=outcome.problem and pattern.sub(LEFT_OUT, outcome.problem),
        refused=tuple((at, pattern.sub(LEFT_OUT, why)) for at, why in outcome.refused),
        cause=pattern.sub(LEFT_OUT, outcome.cause),
    )


def _pattern(target: Target) -> re.Pattern[str] | None:
    values = [it for name, it in target.headers.items() if name != AUTHORITY]
    values += *sent_headers(target).values(), unquote(urlsplit(target.url).password or "")
    # The last word alone is the secret after "Bearer".
    secrets = {each for it in values if it.strip() for each in (it, it.split()[-1])}
    forms = []
    for each in sorted(secrets, key=len, reverse=True):
        forms.append(re.escape(each))
        if len(each) > _START_CHARACTERS:
            forms.append(re.escape(each[:_START_CHARACTERS]) + r"\S*")
    return re.compile("|".join(forms)) if forms else None


def _value(folder: Path | None, name: str) -> str:
    if folder is None:
        return os.environ.get(name, "").strip()
    try:
        return text_files.text_of((folder / name).read_bytes()).strip()
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise ValueError(f"{folder / name} cannot be read: {error.strerror}") from None
    except text_files.NotText as error:
        raise ValueError(f"{folder / name}, {error}") from None
