"""Starts `stator` by a fork of `fork_server.py`, which saves a second of imports each time.

The tests start about a thousand servers. What a fork cannot give is started the ordinary way:
another program, another release, a preloaded library, or another network namespace.
"""

import atexit
import functools
import itertools
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

STATOR = Path(sys.executable).parent / "stator"
# The directory of a compiled build, for the servers alone: tests replace parts of what they import.
BUILD = {"PYTHONPATH": path} if (path := os.environ.get("STATOR_TEST_SERVERS")) else {}
FORK_SERVER = Path(__file__).with_name("fork_server.py")
# Variables that are read once: by the loader, by Python, or by a library when it is imported.
READ_AT_START = ("PYTHON", "LD_", "LANG", "LC_", "TZ", "SSL_", "GRPC_")
LOOK_SECONDS = 0.005
LOOK_SECONDS_MAX = 0.1
ROOM = " " * 4_096  # in the command line, which `forked_nodes.py` writes over

_asking = threading.RLock()
_numbers = itertools.count()


def start(command, folder, environment, log, errors=None):
    """A `subprocess.Popen`, or what behaves like one. It has no input, and its output is `log`.

    So is its standard error, unless `errors` names another file.
    """
    words, errors = [str(word) for word in command], errors or log
    environment = {**BUILD, **environment}
    log.write_bytes(b"")
    with log.open("ab") as output, errors.open("ab") as other:
        if words[0] == str(STATOR) and _FIXED is not None and _fixed(environment) == _FIXED:
            return Forked(words, folder, environment, log, errors)
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": other}
        return subprocess.Popen(words, cwd=folder, env=environment, **streams)


def run(*words, folder=".", environment=os.environ, seconds=None):
    """`stator` with these words, as `subprocess.run` gives it with its output as text."""
    with tempfile.TemporaryDirectory() as made:
        files = Path(made, "output"), Path(made, "errors")
        process = start([STATOR, *words], folder, environment, *files)
        try:
            code = process.wait(seconds)
        finally:
            process.kill()
            process.wait()
        return subprocess.CompletedProcess(process.args, code, *map(Path.read_text, files))


class Forked:
    """The part of `subprocess.Popen` that tests use."""

    def __init__(self, words, folder, environment, log, errors):
        self.args, self.returncode = words, None
        places = {"folder": folder, "log": log, "errors": errors}
        places = {name: os.path.abspath(path) for name, path in places.items()}
        self.pid = _ask({"words": words, "environment": dict(environment), **places})

    def poll(self):
        with _asking:
            if self.returncode is None:
                self.returncode = _ask(self.pid)
            return self.returncode

    def wait(self, timeout=None):
        began = time.monotonic()
        while self.poll() is None:
            waited = time.monotonic() - began
            if timeout is not None and waited > timeout:
                raise subprocess.TimeoutExpired(self.args, timeout)
            time.sleep(min(LOOK_SECONDS + waited / 20, LOOK_SECONDS_MAX))
        return self.returncode

    def send_signal(self, number):
        with _asking:  # Its id is not given to another process before `poll` has seen its end.
            if self.returncode is None:
                os.kill(self.pid, number)

    def terminate(self):
        self.send_signal(signal.SIGTERM)

    def kill(self):
        self.send_signal(signal.SIGKILL)


def _fixed(environment):
    """What a child of the fork server cannot change. None where there is no Linux."""
    if sys.platform != "linux":
        return None
    variables = {name: text for name, text in environment.items() if name.startswith(READ_AT_START)}
    # A server sets this itself, and so does a test that runs one in its own process.
    variables.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
    return variables, os.readlink("/proc/thread-self/ns/net")


_ENVIRONMENT = {**BUILD, **os.environ}
_FIXED = _fixed(_ENVIRONMENT)


@functools.cache
def _fork_server():
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    server = subprocess.Popen([sys.executable, "-P", FORK_SERVER, ROOM], env=_ENVIRONMENT, **pipes)
    atexit.register(server.__exit__, None, None, None)
    return server


def _ask(request):
    with _asking:
        server = _fork_server()
        number = next(_numbers)
        print(json.dumps([number, request]), file=server.stdin, flush=True)
        while True:  # A test that has timed out may have left an answer unread.
            answered, answer = json.loads(server.stdout.readline())
            if answered == number:
                return answer
