"""A Cache, as the API server fills it in."""

from resource_changes import an_object
from stator_operator.caches.resource import RESOURCE

_FIELDS = RESOURCE.spec.openapi()["properties"]
DEFAULTS = {name: each["default"] for name, each in _FIELDS.items() if "default" in each}


def cache_body(name="shop", **spec):
    body = an_object("Cache", DEFAULTS | {"tls": {"enabled": False}} | spec, name)
    body["metadata"] |= {"namespace": "music", "uid": f"uid-{name}"}
    return body
