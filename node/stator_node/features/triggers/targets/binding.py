"""Makes the target of a URL whose scheme `protocols.py` has, with its credentials.

    SCHEME://[USER:PASSWORD@]...?credentials=FOLDER&ca=FILE

These four parts are taken out of a flag's URL here. So a target's own URL holds no secret.
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote, urlsplit

from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.targets import credentials, protocols
from stator_node.features.triggers.targets.credentials import AUTHORITY, PASSWORD, USER


def of_flag(url: str, aws_folder: Path | None) -> Target:
    """Return the target of a flag's URL. Raises ValueError, whose text shows no secret.

    Without `credentials`, those of AWS are in `aws_folder`, or else in the environment.
    """
    try:
        parts = urlsplit(url)
        is_whole = parts.port != 0 and "@" not in parts.path and "#" not in url
    except ValueError:
        is_whole = False
    if not is_whole or not url.isprintable() or " " in url:
        raise ValueError("the URL is not valid. In a password, write / ? # as %2F %3F %23")
    own, others = {}, []
    for pair in filter(None, parts.query.split("&")):
        name, _, value = pair.partition("=")
        if name in ("credentials", "ca"):
            own[name] = Path(unquote(value))
        else:
            others.append(pair)
    if (folder := own.get("credentials")) is None:
        secrets = credentials.read(aws_folder, credentials.OF_AWS)
    elif not (secrets := credentials.read(folder, credentials.NAMES)):
        raise ValueError(f"{folder} has none of the files {', '.join(credentials.NAMES)}")
    if (file := own.get("ca")) is not None:
        secrets[AUTHORITY] = credentials.read(file.parent, [file.name]).get(file.name, "")
    in_url = {USER: parts.username, PASSWORD: parts.password}
    secrets |= {name: unquote(value) for name, value in in_url.items() if value}
    bare = parts._replace(netloc=parts.netloc.rpartition("@")[2], query="&".join(others))
    target = target_of(bare.geturl(), secrets)
    if "@" in parts.netloc and USER not in target.headers:
        raise ValueError("this target takes no user and password")
    if folder is not None and not target.headers:
        raise ValueError("this target takes no credentials of its own")
    return target


def target_of(url: str, secrets: Mapping[str, str]) -> Target:
    """Return a URL's target. Raises ValueError.

    It reads no file and no variable, so it lends none of this process's credentials.
    """
    if (protocol := protocols.protocol_of(url)) is None:
        raise ValueError(f"a URL's scheme is one of {', '.join(protocols.BY_SCHEME)}")
    if PASSWORD in secrets and USER not in secrets:
        raise ValueError(f"there is a {PASSWORD}, but no {USER}")
    target = protocols.module_of(protocol).target_of(url, secrets)
    if AUTHORITY not in secrets:
        return target
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=secrets[AUTHORITY])
    except ssl.SSLError, TypeError, ValueError:
        raise ValueError("the authority's file is absent, or has no certificate in PEM") from None
    return replace(target, headers=target.headers | {AUTHORITY: secrets[AUTHORITY]})
