from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class SignedBatch(_message.Message):
    __slots__ = ("batch", "date", "signature", "next_bytes")
    BATCH_FIELD_NUMBER: _ClassVar[int]
    DATE_FIELD_NUMBER: _ClassVar[int]
    SIGNATURE_FIELD_NUMBER: _ClassVar[int]
    NEXT_BYTES_FIELD_NUMBER: _ClassVar[int]
    batch: bytes
    date: str
    signature: str
    next_bytes: int
    def __init__(self, batch: _Optional[bytes] = ..., date: _Optional[str] = ..., signature: _Optional[str] = ..., next_bytes: _Optional[int] = ...) -> None: ...

class CallBatch(_message.Message):
    __slots__ = ("calls",)
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[Call]
    def __init__(self, calls: _Optional[_Iterable[_Union[Call, _Mapping]]] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ("id", "operation", "request", "timeout_milliseconds", "invocation_id", "is_resent", "traceparent")
    ID_FIELD_NUMBER: _ClassVar[int]
    OPERATION_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MILLISECONDS_FIELD_NUMBER: _ClassVar[int]
    INVOCATION_ID_FIELD_NUMBER: _ClassVar[int]
    IS_RESENT_FIELD_NUMBER: _ClassVar[int]
    TRACEPARENT_FIELD_NUMBER: _ClassVar[int]
    id: int
    operation: str
    request: bytes
    timeout_milliseconds: int
    invocation_id: str
    is_resent: bool
    traceparent: str
    def __init__(self, id: _Optional[int] = ..., operation: _Optional[str] = ..., request: _Optional[bytes] = ..., timeout_milliseconds: _Optional[int] = ..., invocation_id: _Optional[str] = ..., is_resent: _Optional[bool] = ..., traceparent: _Optional[str] = ...) -> None: ...

class AnswerBatch(_message.Message):
    __slots__ = ("answers", "is_ending")
    ANSWERS_FIELD_NUMBER: _ClassVar[int]
    IS_ENDING_FIELD_NUMBER: _ClassVar[int]
    answers: _containers.RepeatedCompositeFieldContainer[Answer]
    is_ending: bool
    def __init__(self, answers: _Optional[_Iterable[_Union[Answer, _Mapping]]] = ..., is_ending: _Optional[bool] = ...) -> None: ...

class Answer(_message.Message):
    __slots__ = ("id", "body", "is_error", "request_id")
    ID_FIELD_NUMBER: _ClassVar[int]
    BODY_FIELD_NUMBER: _ClassVar[int]
    IS_ERROR_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    id: int
    body: bytes
    is_error: bool
    request_id: str
    def __init__(self, id: _Optional[int] = ..., body: _Optional[bytes] = ..., is_error: _Optional[bool] = ..., request_id: _Optional[str] = ...) -> None: ...
