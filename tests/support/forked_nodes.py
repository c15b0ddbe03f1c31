"""Forks the three storage processes of a `stator local --zones 3` that is a fork itself.

Their imports are most of what a cluster's start costs. They are forked before the server has a
thread or an open file, and wait until it asks `asyncio` for a process. So they are its children,
with the pipes, the command line and the environment that it gives them. A storage process that is
started again is a new interpreter, and stays away for as long as it does for a user.
"""

import asyncio
import ctypes
import fcntl
import json
import os
import re
import signal
import sys
from pathlib import Path

NODE = (sys.executable, "-m", "stator_node", "node")
ZONES = 3
LOOK_SECONDS = 0.01


def fork_ahead(words):
    """Returns in this process and in each storage process, with the words that it is to run."""
    if not re.match(rf"local .*--zones[ =]{ZONES}\b", " ".join(words[1:])):
        return words
    waiting = []
    for _ in range(ZONES):
        (its_input, to_it), (from_it, its_output) = os.pipe(), os.pipe()
        waiting.append(node := Node(os.fork(), to_it, from_it))
        if node.pid == 0:
            for each in waiting:
                each.close()
            os.dup2(its_input, 0)
            os.dup2(its_output, 1)
        os.close(its_input)
        os.close(its_output)
        if node.pid == 0:
            return _wait_for_words()
    ordinary = asyncio.create_subprocess_exec

    async def create(*command, **options):
        if waiting and command[: len(NODE)] == NODE:
            assert options == dict.fromkeys(("stdin", "stdout"), asyncio.subprocess.PIPE)
            node = waiting.pop()
            if not _is_locked(Path(command[command.index("--folder") + 1])):
                return await node.start(command)
            node.kill()
            await node.wait()
        return await ordinary(*command, **options)

    asyncio.create_subprocess_exec = create
    return words


class Node:
    """The part of `asyncio.subprocess.Process` that the server uses."""

    def __init__(self, pid, to_it, from_it):
        self.pid, self._to_it, self._from_it = pid, to_it, from_it
        self._code = self.stdout = None

    def close(self):
        os.close(self._to_it)
        os.close(self._from_it)

    async def start(self, command):
        os.write(self._to_it, json.dumps([command, dict(os.environ)]).encode() + b"\n")
        self.stdout = asyncio.StreamReader()
        await asyncio.get_running_loop().connect_read_pipe(
            lambda: asyncio.StreamReaderProtocol(self.stdout), os.fdopen(self._from_it, "rb", 0)
        )
        return self

    @property
    def returncode(self):
        if self._code is None:
            ended, status = os.waitpid(self.pid, os.WNOHANG)
            if ended:
                self._code = os.waitstatus_to_exitcode(status)
                os.close(self._to_it)
        return self._code

    async def wait(self):
        while self.returncode is None:  # noqa: ASYNC110  # The event loop has SIGCHLD to itself.
            await asyncio.sleep(LOOK_SECONDS)
        return self._code

    def send_signal(self, number):
        if self.returncode is None:
            os.kill(self.pid, number)

    def kill(self):
        self.send_signal(signal.SIGKILL)


def _is_locked(folder):
    """By the process of a server that was just killed. It ends while a new interpreter imports."""
    try:
        with (folder / "LOCK").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def _wait_for_words():
    with open(0, "rb", closefd=False) as server:
        if not (line := server.readline()):
            os._exit(0)  # The server has ended without starting it.
    command, environment = json.loads(line)
    os.environ.clear()
    os.environ.update(environment)
    _show_in_proc(command)
    return command[2:]


def _show_in_proc(command):
    """Tests know a storage process by its command line. `forked.py` has left room for it."""
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    start, end = int(fields[45]), int(fields[46])  # arg_start and arg_end of proc(5)
    line = b"\0".join(map(os.fsencode, command))
    assert len(line) < end - start
    ctypes.memmove(start, line.ljust(end - start, b"\0"), end - start)
