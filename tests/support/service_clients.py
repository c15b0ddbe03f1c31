"""botocore's clients of AWS's other services, each speaking the protocol that a test names."""

from __future__ import annotations

import functools

import botocore.session
from botocore.config import Config

PROTOCOLS = ("json", "query", "smithy-rpc-v2-cbor")  # of CloudWatch


@functools.cache
def _session(service: str, protocol: str) -> botocore.session.Session:
    """Its copy of the service's model offers one protocol alone."""
    session = botocore.session.get_session()
    model = session.get_service_data(service)
    model["metadata"] |= {"protocol": protocol, "protocols": [protocol]}
    if protocol == "query":  # The model of a service with three protocols may leave them out.
        for name, operation in model["operations"].items():
            if "output" in operation:
                operation["output"].setdefault("resultWrapper", f"{name}Result")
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
    return _session(service, protocol).create_client(
        service,
        region_name=region,
        endpoint_url=url,
        aws_access_key_id=key,
        aws_secret_access_key=secret,
        aws_session_token=token,
        config=Config(retries={"total_max_attempts": 1}, parameter_validation=False, proxies={}),
    )
