"""Two real Regions, and a user of the first who can sign for either."""

from __future__ import annotations

import json
import re
from contextlib import ExitStack, closing, contextmanager

from botocore.auth import SigV4Auth
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from support import blackbox
from support.access.access_policies import allow, document
from support.access.every_request import service_of
from support.linked_regions import regions_flag
from support.service_clients import client_of
from support.table_bodies import create_body

HERE, THERE = "eu-west-1", "us-east-1"
ACCOUNT = "111122223333"
ANN = f"arn:aws:iam::{ACCOUNT}:user/ann"


def arn_of(region, name="*"):
    return f"arn:aws:dynamodb:{region}:{ACCOUNT}:table/{name}"


class Client:
    """Sends any operation to one server. An error is the answer {"Error": "Code: message"}."""

    def __init__(self, url, region, key, stack):
        self._made = {}
        self._url, self._region, self._key, self._stack = url, region, key, stack
        self._raw = stack.enter_context(closing(blackbox.Connection(url, key)))
        self._raw.signer = SigV4Auth(Credentials(*key), "dynamodb", region)

    def __call__(self, operation, **body):
        service, name = service_of(operation)
        if service == "dynamodb":
            answer = self._raw.call(name, body)
            if answer.error:
                reasons = json.dumps(answer.body.get("CancellationReasons", ""))
                return {"Error": f"{answer.error}: {answer.message} {reasons}"}
            answered = answer.body if answer.text else {}
            statements = answered.get("Responses", ()) if "Execute" in name else ()
            failed = [each["Error"] for each in statements if "Error" in each]
            return {"Error": "{Code}: {Message}".format(**failed[0])} if failed else answered
        method = {it: own for own, it in self._of(service).meta.method_to_api_mapping.items()}[name]
        try:
            return getattr(self._of(service), method)(**body)
        except ClientError as error:
            return {"Error": "{Code}: {Message}".format(**error.response["Error"])}

    def surely(self, operation, **body):
        answer = self(operation, **body)
        assert "Error" not in answer, answer
        return answer

    def create(self, name, **members):
        """The ACTIVE table's description."""
        self.surely("CreateTable", **create_body(TableName=name, **members))
        return self.rested(name)

    def rested(self, name):
        def look():
            table = self("DescribeTable", TableName=name).get("Table", {})
            return table if table.get("TableStatus") == "ACTIVE" else None

        return blackbox.wait_for(look, f"table {name}", 60)

    def _of(self, service):
        if service not in self._made:
            protocol = {"iam": "query", "sts": "query", "lambda": "rest-json"}.get(service, "json")
            key, secret = self._key
            made = client_of(
                service, self._url, protocol, key=key, secret=secret, region=self._region
            )
            self._made[service] = self._stack.enter_context(closing(made))
        return self._made[service]


class Endpoint:
    """A server with the user ann. `admin` and `ann` have a client for each Region to sign for."""

    def __init__(self, server, stack):
        self.server, key = server, (blackbox.ACCESS_KEY, blackbox.SECRET)
        regions = (HERE, THERE, "ap-south-1")
        self.admin = {each: Client(server.url, each, key, stack) for each in regions}
        self.admin[HERE].surely("iam:CreateUser", UserName="ann")
        made = self.admin[HERE].surely("iam:CreateAccessKey", UserName="ann")["AccessKey"]
        key = made["AccessKeyId"], made["SecretAccessKey"]
        self.ann = {each: Client(server.url, each, key, stack) for each in regions}

    def grant(self, *statements):
        """Everything, but what these deny."""
        self.grant_only(allow(), *statements)

    def grant_only(self, *statements):
        policy = {"PolicyName": "own", "PolicyDocument": document(*statements)}
        self.admin[HERE].surely("iam:PutUserPolicy", UserName="ann", **policy)


@contextmanager
def endpoint(folder, *options):
    folder.mkdir(exist_ok=True)
    with ExitStack() as stack:
        server = blackbox.Stator(folder, f"--port={blackbox.free_port()}", *options).start()
        stack.callback(server.kill)
        yield Endpoint(server, stack)


@contextmanager
def two_regions(folder, *options_there):
    flag = regions_flag(HERE, THERE)
    with (
        endpoint(folder / HERE, f"--region={HERE}", flag) as here,
        endpoint(folder / THERE, f"--region={THERE}", flag, *options_there) as there,
    ):
        yield here, there


def is_denied(answer):
    return re.search(r"AccessDenied.* with an explicit deny", answer.get("Error", "")) is not None
