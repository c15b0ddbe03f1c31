"""Two ends of a compressed connection, between which the test carries the bytes."""

import asyncio
import random

import orjson

from stator_node.engine.transport.compression import LinkCompression, Streams
from stator_node.engine.transport.connection import QUEUE_BYTES_MAX, FrameConnection
from stator_node.engine.transport.frame_format import RAFT

NAMES = [random.Random(f"name {number}").randbytes(10).hex() for number in range(20)]


def item(number):
    """Return an item whose names repeat only in other items, so that it needs a history."""
    chance = random.Random(number)
    return orjson.dumps({name: {"N": str(chance.randrange(1000))} for name in NAMES})


class End(asyncio.Transport):
    """A connection, together with its transport and its owner."""

    def __init__(self, process=None, queue_bytes_max=QUEUE_BYTES_MAX):
        super().__init__()
        self.process = process or LinkCompression()
        self.written, self.received = b"", []
        self.connection = FrameConnection(self, queue_bytes_max)
        self.connection.connection_made(self)

    def write(self, data):
        self.written += data

    def get_write_buffer_size(self):
        return 0

    def pause_reading(self):
        self.is_paused = True

    def resume_reading(self):
        self.is_paused = False

    def abort(self):
        self.connection.connection_lost(None)

    def connected(self, connection):
        connection.streams = Streams(self.process)

    def frame_received(self, _connection, _kind, payload):
        self.received.append(payload)

    def disconnected(self, _connection, reason):
        self.reason = reason

    def take(self):
        self.connection.flush()
        written, self.written = self.written, b""
        return written


class Pair:
    def __init__(self, sending=None, receiving=None, **options):
        self.sender, self.receiver = End(sending, **options), End(receiving)

    def carry(self):
        """Deliver what waits and the replies to it, and return the sender's bytes."""
        self.receiver.connection.data_received(sent := self.sender.take())
        self.sender.connection.data_received(self.receiver.take())
        return sent

    def send(self, history, *messages):
        """Send each message by itself, check that it arrives, and return the bytes on the wire."""
        sent = b""
        for message in messages:
            assert self.sender.connection.send(RAFT, b"", message, history)
            sent += self.carry()
            assert self.receiver.received.pop() == message
        return sent
