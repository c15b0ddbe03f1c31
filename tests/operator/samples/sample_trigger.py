"""The spec of a Trigger, as the API server fills it in, and that of its Service."""

from stator_operator.resources.trigger_resource import TRIGGER

_FIELDS = TRIGGER.spec.openapi()["properties"]
DEFAULTS = {name: each["default"] for name, each in _FIELDS.items() if "default" in each}
HEADER = {"name": "Authorization", "secretKeyRef": {"name": "handler", "key": "token"}}
QUEUE = "sqs+https://sqs.example/111122223333/orders?region=eu-west-1"
SERVICE = {"selector": {"app": "a"}, "ports": [{"port": 80}, {"port": 53, "protocol": "UDP"}]}


def trigger_spec(**members):
    service = {} if "target" in members else {"service": {"name": "handler", "port": 80}}
    return DEFAULTS | {"tableName": "Music"} | service | members
