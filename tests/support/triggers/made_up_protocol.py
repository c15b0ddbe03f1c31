"""A protocol `made-up+http://`, for the tests of what all protocols with a scheme share."""

import sys

from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.targets import credentials, protocols


def install(monkeypatch):
    monkeypatch.setitem(sys.modules, f"{protocols.__package__}.made_up", sys.modules[__name__])
    for scheme in ("made-up+http", "made-up+https"):
        monkeypatch.setitem(protocols.BY_SCHEME, scheme, "made_up")


def target_of(url, secrets):
    names = credentials.OF_AWS if "signed" in url else (credentials.USER, credentials.PASSWORD)
    headers = {name: secrets[name] for name in names if name in secrets}
    return Target(url.partition("+")[2], "made_up", headers=headers)


async def send(post, definition, event):
    """The first record is refused, with the answer as the reason."""
    answer = await post(definition.target, event.json(), {})
    if answer.body == b"raise":
        raise RuntimeError(definition.target.headers)
    return Outcome(len(event.records), refused=((0, answer.body.decode()),))
