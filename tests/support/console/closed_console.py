"""A console before a server that verifies keys, and users to sign in with."""

from __future__ import annotations

import itertools
import re
from contextlib import closing
from pathlib import Path

from support.access.access_policies import document
from support.blackbox import ACCESS_KEY, SECRET, Server, Stator, wait_for
from support.console.console import ConsoleProcess
from support.console.console_visitor import Visitor
from support.service_clients import client_of


def console_of(server: Server) -> str:
    """The URL that it prints for `--console-port`."""
    return wait_for(lambda: re.search(r"console is at (\S+)\n", server.written), "the console")[1]


class ClosedConsole:
    """`iam` is an administrator's client."""

    def __init__(self, folder: Path) -> None:
        self.server, self._numbers = Stator(folder), itertools.count()
        self.server.environment = {"STATOR_ACCESS_KEYS": f"{ACCESS_KEY}:{SECRET}"}
        self.server.start()
        self._console = ConsoleProcess(folder / "console", self.server.url)
        self._console.environment = self.server.environment  # as under `--console-port`
        self.url = self._console.start().url
        self.iam = client_of("iam", self.server.url, "query", key=ACCESS_KEY, secret=SECRET)

    @property
    def written(self) -> str:
        """The output of the server and of the console."""
        return self.server.written + self._console.written

    def close(self) -> None:
        self.iam.close()
        assert (self._console.stop(), self.server.stop()) == (0, 0)
        assert "Traceback" not in self.written
        assert SECRET not in self.written

    def administrator(self) -> Visitor:
        return Visitor(self.url).sign_in(ACCESS_KEY, SECRET)

    def user(self, *statements: dict, name: str = "") -> tuple[str, str, str]:
        """A new one's name, key id and secret. Its inline policy is called `own`."""
        name = name or f"user-{next(self._numbers)}"
        self.iam.create_user(UserName=name)
        if statements:
            policy = {"PolicyName": "own", "PolicyDocument": document(*statements)}
            self.iam.put_user_policy(UserName=name, **policy)
        key = self.iam.create_access_key(UserName=name)["AccessKey"]
        return name, key["AccessKeyId"], key["SecretAccessKey"]

    def session(self, role: str) -> tuple[str, str, str]:
        """The key id, secret and token of the session `one` of a new role without policies."""
        name, key, secret = self.user()
        arn = self.iam.get_user(UserName=name)["User"]["Arn"]
        trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": arn}}
        made = self.iam.create_role(RoleName=role, AssumeRolePolicyDocument=document(trust))
        with closing(client_of("sts", self.server.url, "query", key=key, secret=secret)) as sts:
            given = sts.assume_role(RoleArn=made["Role"]["Arn"], RoleSessionName="one")
        return tuple(
            given["Credentials"][it] for it in ("AccessKeyId", "SecretAccessKey", "SessionToken")
        )
