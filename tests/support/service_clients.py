"""botocore's clients of AWS's other services, each speaking the protocol that a test names."""

from __future__ import annotations

import functools

import botocore.session
from botocore.config import Config

PROTOCOLS = ("json", "query", "smithy-rpc-v2-cbor")  # of CloudWatch


@functools.cache
def _reading_session() -> botocore.session.Session:
    """Every new session lists the folders of all services, and reads their endpoints again."""
    return botocore.session.get_session()


def model_of(service: str):
    """botocore's model of a service. All tests share its data, so none may change it."""
    return _reading_session().get_service_model(service)


class _OneProtocol:
    """A loader whose copy of a service's model offers one protocol alone."""

    def __init__(self, protocol: str) -> None:
        self._loader = _reading_session().get_component("data_loader")
        self._protocol = protocol

    def __getattr__(self, name: str):
        return getattr(self._loader, name)

    def load_service_model(self, service_name, type_name, api_version=None):
        model = self._loader.load_service_model(service_name, type_name, api_version)
        if type_name != "service-2":
            return model
        metadata = model["metadata"] | {"protocol": self._protocol, "protocols": [self._protocol]}
        operations = dict(model["operations"])
        if self._protocol == "query":  # A model with three protocols may leave the wrappers out.
            for name, operation in model["operations"].items():
                if "output" in operation:
                    output = {"resultWrapper": f"{name}Result", **operation["output"]}
                    operations[name] = operation | {"output": output}
        return model | {"metadata": metadata, "operations": operations}


@functools.cache
def _session(protocol: str) -> botocore.session.Session:
    session = botocore.session.get_session()
    session.register_component("data_loader", _OneProtocol(protocol))
    return session


def client_of(
    service: str,
    url: str,
    protocol: str = "json",
    *,
    key: str = "key",
    secret: str = "secret",
    token: str | None = None,
    region: str = "us-east-1",
):
    """It checks nothing itself and repeats nothing."""
    return _session(protocol).create_client(
        service,
        region_name=region,
        endpoint_url=url,
        aws_access_key_id=key,
        aws_secret_access_key=secret,
        aws_session_token=token,
        config=Config(retries={"total_max_attempts": 1}, parameter_validation=False, proxies={}),
    )
