"""`stator local` in the place of a `ZonedPool`, so that the subjects can be checked on it too."""

from __future__ import annotations

from cluster.zoned_pool import ADMINISTRATOR, PATIENCE_SECONDS, Api
from support.blackbox import Stator, free_port

OF_CLUSTERS = ("--own-region", "--region-port")


class RestartedServer(Stator):
    """It keeps its ports. `options` and `environment` hold from the next start on."""

    ready_seconds = PATIENCE_SECONDS

    def __init__(self, folder):
        super().__init__(folder, f"--port={free_port()}", f"--grpc-port={free_port()}")
        self.options, self._words = [], self.command
        self.environment = {"STATOR_ACCESS_KEYS": ":".join(ADMINISTRATOR)}

    @property
    def runs(self):
        return self.process is not None

    def start(self):
        options = [each for each in self.options if not each.startswith(OF_CLUSTERS)]
        self.command = [*self._words, *options]
        return super().start()


class PoolOfOne:
    def __init__(self, folder):
        (own := folder / "zone-1").mkdir()
        self.folder, self.server = folder, RestartedServer(own)
        self.api = Api(lambda: self.server.url)
        self.pods, self.gateways, self.apis = [self.server], {"": self.server}, {"": self.api}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.server.kill()
        self.api.close()
        if failure is not None:
            print(self.server.written)

    def give(self, _kinds, *options):
        self.server.options += options

    def steer(self, *_):
        """Each table is one partition, whatever is asked."""
        return {"partitions": [{"table": name} for name in self.api("ListTables")["TableNames"]]}

    def wait_until_whole(self):
        """There is only one copy."""
