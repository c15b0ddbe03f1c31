"""A TCP relay on loopback that can lose what a server answers, while requests still arrive."""

from __future__ import annotations

import contextlib
import socket
import threading


class LossyRelay:
    def __init__(self, port):
        self._port = port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self._clients, self._servers, self._muted = [], [], set()
        threading.Thread(target=self._accept, daemon=True).start()

    def lose_answers(self):
        """On the connections that exist now. Later ones work."""
        self._muted.update(self._servers)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for end in (self._listener, *self._clients, *self._servers):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
            end.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                self._clients.append(client)
                self._servers.append(server := socket.create_connection(("127.0.0.1", self._port)))
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    def _copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65_536):
                if source not in self._muted:
                    sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
