"""A real S3 server: SeaweedFS, from conda-forge, on free ports. Use it as a context manager.

Call `program("weed")` beforehand where it is started in a network without a registry.
"""

from __future__ import annotations

import contextlib
import os

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from stator_node.printing import host_and_port
from support.blackbox import free_port
from testbed.processes import Processes
from testbed.programs import program

CREDENTIALS = {"AWS_ACCESS_KEY_ID": "stator", "AWS_SECRET_ACCESS_KEY": "secret-of-the-tests"}
BUCKET = "archive"  # is there from the start
REGION = "us-east-1"


class S3Server:
    """`url` is its endpoint, `client` boto3's, and `credentials` a folder like a mounted Secret."""

    def __init__(self, folder, host="127.0.0.1"):
        self._folder, self._host = folder, host
        self._processes = Processes(folder)
        ports = ("s3.port", "master.port", "volume.port", "filer.port")
        flags = [*ports, *(f"{each}.grpc" for each in ports)]
        self._ports = {flag: free_port() for flag in flags}
        self.port = self._ports["s3.port"]
        self.url = f"http://{host_and_port(host, self.port)}"
        self.credentials = folder / "credentials"
        self.credentials.mkdir()
        for name, value in CREDENTIALS.items():
            (self.credentials / name).write_text(value + "\n")
        keys = {name.lower(): value for name, value in CREDENTIALS.items()}
        config = Config(retries={"total_max_attempts": 1}, proxies={})
        self.client = boto3.client("s3", REGION, endpoint_url=self.url, config=config, **keys)

    def __enter__(self):
        command = [str(program("weed")), "server", "-s3", f"-dir={self._folder}"]
        command += [f"-ip={self._host}", f"-ip.bind={self._host}", "-s3.port.iceberg=0"]
        command += ["-master.volumeSizeLimitMB=256", "-volume.max=200", "-master.peers=none"]
        command += [f"-{flag}={port}" for flag, port in self._ports.items()]
        self._processes.start("weed", command, os.environ | CREDENTIALS)
        try:
            self._processes.wait_for("weed", "bucket that takes objects", self._takes_objects, 90)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._processes.kill_all()
        self.client.close()

    @contextlib.contextmanager
    def stopped(self):
        """By SIGTERM. Then it starts again on its data and ports."""
        self._processes.stop("weed")
        yield
        self.__enter__()

    def _takes_objects(self):
        try:
            with contextlib.suppress(ClientError):
                self.client.create_bucket(Bucket=BUCKET)
            self.client.put_object(Bucket=BUCKET, Key="first", Body=b"x")
            self.client.delete_object(Bucket=BUCKET, Key="first")
        except BotoCoreError, ClientError:
            return False
        return True
