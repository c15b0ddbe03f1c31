"""Removes items, their keys and secrets from the objects and logs of a support bundle.

Stator's own log lines and statuses hold none. They can appear in an audit's records, in a
function's error, in a trigger's filters, in a policy's conditions, in a variable, and in the
message of an unexpected exception.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

LEFT_OUT: Final = "(left out)"
_SOUNDS_SECRET: Final = re.compile(
    "secret|password|passwd|token|credential|(access|api)_?key|private|headers|authorization", re.I
)
_USER_IN_URL: Final = re.compile(r"(?<=://)[^/\s@]+@")
_LEADING_KEYS: Final = re.compile("dynamodb:(Leading|FirstPartition)Key", re.I)
# With these reasons, a Trigger's condition or Event quotes its function or its filters.
_QUOTING_REASONS: Final = ("Stalled", "InvalidSpec")
# The members of an audit's record that hold nothing of the request but names.
_OF_RECORDS: Final = frozenset(
    (
        *("eventVersion", "userIdentity", "eventTime", "eventSource", "eventName", "awsRegion"),
        *("sourceIPAddress", "userAgent", "errorCode", "requestID", "eventID", "readOnly"),
        *("resources", "eventType", "apiVersion", "managementEvent", "recipientAccountId"),
        *("eventCategory", "additionalEventData", "serviceEventDetails"),
    )
)
_RECORD: Final = '{"eventVersion"'
_LOG_LINE: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} [A-Z]+ ([\w.]+): ")
_OF_FUNCTIONS: Final = "stator_node.features.triggers.local_functions."
# The event loop prints a failed callback with its arguments. In further lines it prints the objects
# involved, such as a task with its exception.
_EVENT_LOOP: Final = "asyncio"
_CALLBACK: Final = re.compile(r"(?<=asyncio: Exception in callback ).*")
_FRAME: Final = re.compile(r'[ |+]*(File "[^"]+", line \d+|(Exception Group )?Traceback \(most)')
_SOURCE: Final = re.compile(r"( *\| )?( {4,}[^ |]|  \[Previous line)")  # below a frame
# An exception that was never raised, such as the cause of another, has no frames above it.
_UNRAISED: Final = re.compile(r" *\| |(\w+(\.\w+)+|\w*(Error|Exception)\w*): ")
_EXCEPTION: Final = re.compile(r"[ |]*[A-Za-z_][\w.]*(?=: |$)")


def without_secrets(made: Any) -> Any:
    """Return a copy of Kubernetes objects, or of any JSON, that may leave the cluster."""
    if isinstance(made, str):
        return LEFT_OUT if _LEADING_KEYS.search(made) else _USER_IN_URL.sub("", made)
    if isinstance(made, list):
        return [without_secrets(each) for each in made]
    if not isinstance(made, dict):
        return made
    result: dict[str, Any] = {
        name: LEFT_OUT if _LEADING_KEYS.match(name) else without_secrets(each)
        for name, each in made.items()
    }
    if "value" in result and _SOUNDS_SECRET.search(str(result.get("name", ""))):
        result["value"] = LEFT_OUT
    if isinstance(annotations := result.get("annotations"), dict):
        annotations.pop("kubectl.kubernetes.io/last-applied-configuration", None)
    result.pop("managedFields", None)
    if isinstance(ended := result.get("terminated"), dict) and "message" in ended:
        ended["message"] = redacted_log(ended["message"])  # It is the end of the container's log.
    if result.get("kind") == "Trigger":
        _redact_trigger(result)
    elif (result.get("involvedObject") or result.get("regarding") or {}).get("kind") == "Trigger":
        _redact_message(result)
    return result


def _redact_trigger(trigger: dict[str, Any]) -> None:
    status = trigger.get("status", {})
    if "lastError" in status:
        status["lastError"] = LEFT_OUT
    for condition in status.get("conditions", ()):
        _redact_message(condition)
    for each in trigger.get("spec", {}).get("filters", ()):
        each["pattern"] = LEFT_OUT


def _redact_message(said: dict[str, Any]) -> None:
    if said.get("reason") in _QUOTING_REASONS:
        said.update(dict.fromkeys(said.keys() & {"message", "note"}, LEFT_OUT))


def redacted_log(text: str) -> str:
    """Return a container's log without audit values, functions' output and exceptions' messages."""
    return "".join(f"{line}\n" for line in _redacted_lines(text.removesuffix("\n").split("\n")))


def _redacted_lines(lines: list[str]) -> Iterator[str]:
    """A message may have several lines, so all is left out up to the next line of a known form."""
    is_in_frames = is_in_message = False
    for line in filter(None, lines):
        if line.startswith(_RECORD):
            yield _redacted_record(line)
        elif (logged := _LOG_LINE.match(line)) is not None:
            is_of_function = logged[1].startswith(_OF_FUNCTIONS)
            is_in_frames, is_in_message = False, is_of_function or logged[1] == _EVENT_LOOP
            own_part = line.partition(_RECORD)[0]  # Two streams may meet in one line.
            own_part = _CALLBACK.sub(LEFT_OUT, _USER_IN_URL.sub("", own_part))
            yield logged[0] + LEFT_OUT if is_of_function else own_part
        elif '":' in line or _LOG_LINE.search(line):
            yield LEFT_OUT  # It is a piece of a record, or the JSON of another program.
        elif _FRAME.match(line):
            is_in_frames, is_in_message = True, False
            yield line
        elif not is_in_message and _begins_exception(line, is_in_frames=is_in_frames):
            is_in_frames, is_in_message = False, True
            kind = _EXCEPTION.match(line)
            yield LEFT_OUT if kind is None else f"{kind[0]}: {LEFT_OUT}"
        elif not is_in_message:
            yield _USER_IN_URL.sub("", line)


def _begins_exception(line: str, *, is_in_frames: bool) -> bool:
    if is_in_frames:
        return _SOURCE.match(line) is None
    return _UNRAISED.match(line) is not None


def _redacted_record(line: str) -> str:
    try:
        record = json.loads(line)
    except ValueError:
        return LEFT_OUT
    kept = {
        name: each if name in _OF_RECORDS or each is None else LEFT_OUT
        for name, each in record.items()
    }
    return json.dumps(kept, separators=(",", ":"))
