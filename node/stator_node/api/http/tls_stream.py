"""The server's side of a TLS connection, which keeps little memory while it is idle.

The event loop's own TLS layer has a receive buffer of 256 KB for each connection. It also passes
whole reads and writes through OpenSSL's two memory buffers, which grow and never shrink. One full
page would cost a connection 1 MB for the rest of its life. This layer passes one record at a time.

Invariant: between two calls nothing waits here but an incomplete record. So flow control is that of
the socket's transport, whose write buffer has everything that is unsent.

An ended connection must be in no cycle of references, nor may its protocol. The collector counts
objects and not OpenSSL's memory, so it would let 100 MB pile up.
"""

from __future__ import annotations

import asyncio
import contextlib
import ssl
from typing import Any, Final, cast

RECORD_BYTES: Final = 16 * 1024  # the most plaintext in one record: RFC 8446, 5.1
CLOSE_SECONDS_MAX: Final = 30.0


class TlsStream(asyncio.Protocol, asyncio.Transport):
    """The protocol of a socket, and the transport of `protocol` once the handshake is done."""

    def __init__(
        self, context: ssl.SSLContext, protocol: asyncio.Protocol, handshake_seconds: float
    ) -> None:
        self._handshake_seconds = handshake_seconds
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)
        self._extra = {"sslcontext": context, "ssl_object": self._tls}
        self._protocol = protocol
        self._is_established = self._is_closing = False

    # Called by the event loop.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._socket = cast(asyncio.Transport, transport)
        self._deadline = asyncio.get_running_loop().call_later(self._handshake_seconds, self.abort)
        self.data_received(b"")  # The handshake's first step checks the limit of open files.

    def connection_lost(self, error: Exception | None) -> None:
        self._is_closing = True
        self._deadline.cancel()
        if self._is_established:
            self._protocol.connection_lost(error)
        del self._protocol

    def data_received(self, data: bytes) -> None:
        plain: list[bytes] = []
        try:
            is_open, at = self._decrypt(data[:RECORD_BYTES], plain), RECORD_BYTES
            while is_open and at < len(data):
                is_open, at = self._decrypt(data[at : at + RECORD_BYTES], plain), at + RECORD_BYTES
        except ssl.SSLError:
            if not self._is_closing:
                self._flush()  # The alert tells the client why.
                self.abort()
                return
            is_open = False
        if self._outgoing.pending:
            self._flush()
        if plain and not self._is_closing:
            self._protocol.data_received(b"".join(plain))
        if not is_open:
            self.eof_received()

    def eof_received(self) -> bool:
        """Close the socket once all is sent, because the client has closed by TLS or by TCP."""
        if self._is_established and not self._is_closing:
            self._protocol.eof_received()
            self.close()
        self._socket.close()
        return False

    def pause_writing(self) -> None:
        if self._is_established:
            self._protocol.pause_writing()

    def resume_writing(self) -> None:
        if self._is_established:
            self._protocol.resume_writing()

    def _decrypt(self, piece: bytes, plain: list[bytes]) -> bool:
        """Add the piece's complete records to `plain`. Return False if the client has closed."""
        incoming = self._incoming
        incoming.write(piece)
        try:
            if not self._is_established:
                self._tls.do_handshake()
                self._deadline.cancel()
                self._is_established = True
                self._protocol.connection_made(self)
            while incoming.pending:
                if not (record := self._tls.read(RECORD_BYTES)):
                    return False
                plain.append(record)
        except ssl.SSLWantReadError:
            pass
        return True

    def _flush(self) -> None:
        if not self.is_closing():
            self._socket.write(self._outgoing.read())

    # Called by the protocol.

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._is_closing:
            return
        try:
            if len(data) <= RECORD_BYTES:
                self._tls.write(data)
                self._socket.write(self._outgoing.read())
                return
            view, records = memoryview(data), []
            for at in range(0, len(view), RECORD_BYTES):
                self._tls.write(view[at : at + RECORD_BYTES])
                records.append(self._outgoing.read())
            self._socket.write(b"".join(records))
        except ssl.SSLError:
            self.abort()

    def close(self) -> None:
        """Send what is left, and drop what the client sends until it closes too.

        Closing the socket with unread bytes would reset the connection, and lose the last answer.
        """
        if self.is_closing():
            return
        with contextlib.suppress(ssl.SSLError):  # It would wait for the client's close_notify.
            self._tls.unwrap()
        self._flush()
        self._is_closing = True
        if not self._socket.is_closing():
            self._deadline = asyncio.get_running_loop().call_later(CLOSE_SECONDS_MAX, self.abort)
            self._socket.resume_reading()

    def abort(self) -> None:
        self._is_closing = True
        self._socket.abort()

    def is_closing(self) -> bool:
        return self._is_closing or self._socket.is_closing()

    def can_write_eof(self) -> bool:
        return False

    def pause_reading(self) -> None:
        if not self.is_closing():
            self._socket.pause_reading()

    def resume_reading(self) -> None:
        if not self.is_closing():
            self._socket.resume_reading()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self._extra.get(name) or self._socket.get_extra_info(name, default)

    def get_write_buffer_size(self) -> int:
        return self._socket.get_write_buffer_size()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._socket.set_write_buffer_limits(high, low)
