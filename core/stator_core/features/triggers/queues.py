"""SQS's and SNS's side of a target: messages, the members of requests, and what answers mean.

A change is one message, whose body is its stream record, as EventBridge Pipes sends it.
AWS: SQS API reference, SendMessageBatch; SNS API reference, PublishBatch.
"""

from __future__ import annotations

import re
from collections import Counter, deque
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple
from xml.etree import ElementTree

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core.answers import error_of
from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.json_types import Json
from stator_core.model.tables.arn import partition_of

ENTRIES_MAX: Final = 10
MESSAGE_BYTES_MAX: Final = 1 << 20  # No queue or topic can be set to take more.
REQUEST_BYTES_MAX: Final = 256 << 10  # a topic's default; a larger message goes by itself
SUBJECT_CHARACTERS_MAX: Final = 99
# Of the characters that SQS refuses, JSON leaves only these unescaped.
_ESCAPES: Final = {"\ufffe": r"\ufffe", "\uffff": r"\uffff"}
_CODE: Final = re.compile(r"[A-Za-z][\w.]{0,79}", re.ASCII)
# For a size, both services also use the code of any wrong parameter, such as the topic's ARN, and
# ElasticMQ has its own words. So this is looked for in the code and in the text.
_ABOUT_MESSAGE: Final = re.compile(
    r"\b(BatchRequestTooLong|InvalidMessageContents|MessageTooLong"
    r"|(?i:message (must be shorter|too long)))"
)


class Address(NamedTuple):
    """Where a queue or topic is. `service` is sqs or sns; `endpoint` has scheme, host and port."""

    service: str
    endpoint: str
    region: str
    account: str
    name: str

    @property
    def arn(self) -> str:
        service, _, region, account, name = self
        return f"arn:{partition_of(region)}:{service}:{region}:{account}:{name}"

    @property
    def is_fifo(self) -> bool:
        return self.name.endswith(".fifo")


class Message(NamedTuple):
    """One message. Those of one `group` keep their order. `size` is the body's, in bytes."""

    body: str
    size: int
    group: str
    deduplication_id: str
    subject: str = ""


class Fault(NamedTuple):
    """An error of a request or an entry. An entry has status 400 or 500, by whose fault it is."""

    status: int
    code: str = ""
    text: str = ""

    @property
    def is_about_message(self) -> bool:
        """Whether the message itself is at fault, so that sending it again would not help."""
        is_named = _ABOUT_MESSAGE.search(f"{self.code} {self.text}") is not None
        return self.status == 413 or (self.status == 400 and is_named)

    def failure(self, service: str) -> Outcome:
        """Return the outcome. A denial may quote the session token, so only its code is shown."""
        code = self.code if _CODE.fullmatch(self.code) else self.status
        cause = f"{service.upper()} answers {code}"
        text = "" if self.status in (401, 403) else self.text.partition("\n")[0]
        is_away = self.status == 429 or self.status >= 500 or "Throttl" in self.code
        is_away |= outcomes.blames_clock(self.status, self.code, self.text)
        return outcomes.failed(f"{cause}: {text}" if text else cause, is_away=is_away, cause=cause)


Results = dict[str, Fault | None]  # by an entry's Id; None: the message is taken


def messages_of(event: Event) -> Iterator[Message]:
    """Yield an event's messages, grouped by item. A bare event's group is its `partition_key`."""
    subject = outcomes.one_line(event.subject)[:SUBJECT_CHARACTERS_MAX]
    for record in event.records:
        body = record.json.decode()
        for character, escape in _ESCAPES.items():
            body = body.replace(character, escape)
        group = xxh3_128_hexdigest(record.partition_key.encode() if event.is_bare else _key(record))
        yield Message(body, len(body.encode()), group, record.event_id, subject)


def _key(record: Record) -> bytes:
    return orjson.dumps(orjson.loads(record.json)["dynamodb"]["Keys"], option=orjson.OPT_SORT_KEYS)


class Sends(outcomes.Requests):
    """Divides messages among requests, and finds what has to be sent again.

    A service may take an item's later change while it fails an earlier one in the same request. A
    standard queue then gets both again, so that the last change comes last. A FIFO queue would drop
    that repeat as a duplicate and keep the wrong order, so its requests have only one change of
    each item. No request follows one with a failure.
    """

    def __init__(self, address: Address, messages: Sequence[Message]) -> None:
        super().__init__(len(messages))
        self._address = address
        self._messages = messages
        self._bytes_max = REQUEST_BYTES_MAX
        for place, it in enumerate(messages):
            if it.size > MESSAGE_BYTES_MAX:
                why = f"The message has {it.size:,} bytes, and {MESSAGE_BYTES_MAX:,} is the limit"
                self._note_refusal(place, why)
        places = sorted(self._left)
        self._unsent = deque(self._in_rounds(places) if address.is_fifo else places)

    def requests(self) -> Iterator[list[int]]:
        """Yield the places of each request's messages. Note its answer before taking the next."""
        while self._unsent and self._failure is None:
            places = [self._unsent.popleft()]
            while self._unsent and self._has_room(places, self._messages[self._unsent[0]]):
                places.append(self._unsent.popleft())
            yield places

    def members(self, places: Sequence[int]) -> Json:
        """Return the members of SendMessageBatch, or the fields of PublishBatch's form."""
        address, entries = self._address, [*map(self._entry, places)]
        if address.service == "sqs":
            url = f"{address.endpoint}/{address.account}/{address.name}"
            return {"QueueUrl": url, "Entries": entries}
        return {"Action": "PublishBatch", "Version": "2010-03-31", "TopicArn": address.arn} | {
            f"PublishBatchRequestEntries.member.{number}.{name}": value
            for number, entry in enumerate(entries, 1)
            for name, value in entry.items()
        }

    def note_answer(self, places: Sequence[int], status: int, answer: bytes) -> None:
        service = self._address.service
        found = (_read_sqs if service == "sqs" else _read_sns)(status, answer)
        if not isinstance(found, Fault):
            self._note_results(places, found)
        elif found.is_about_message and len(places) > 1:
            # The queue's own limit is lower. Smaller requests show which messages are over it.
            self._bytes_max = sum(self._messages[place].size for place in places) // 2
            self._unsent.extendleft(reversed(places))
        else:
            self._note_results(places, {str(place): found for place in places})

    def _in_rounds(self, places: list[int]) -> list[int]:
        """Order places in rounds, which fills the requests.

        Each item's first change comes first, then each item's second, and so on.
        """
        seen, rounds = Counter[str](), {}
        for place in places:
            seen[group := self._messages[place].group] += 1
            rounds[place] = seen[group]
        return sorted(places, key=rounds.__getitem__)

    def _has_room(self, places: list[int], message: Message) -> bool:
        others = [self._messages[place] for place in places]
        if self._address.is_fifo and any(it.group == message.group for it in others):
            return False
        size = message.size + sum(it.size for it in others)
        return len(places) < ENTRIES_MAX and size <= self._bytes_max

    def _entry(self, place: int) -> dict[str, str]:
        message, is_queue = self._messages[place], self._address.service == "sqs"
        entry = {"Id": str(place), "MessageBody" if is_queue else "Message": message.body}
        if message.subject and not is_queue:
            entry["Subject"] = message.subject
        if self._address.is_fifo:
            entry["MessageGroupId"] = message.group
            entry["MessageDeduplicationId"] = message.deduplication_id
        return entry

    def _note_results(self, places: Sequence[int], results: Results) -> None:
        service, failed_groups = self._address.service, set()
        for place in places:
            group = self._messages[place].group
            fault = results.get(str(place), Fault(200, text="no result for a message"))
            if fault is None:
                if group not in failed_groups:
                    self._left.remove(place)
            elif fault.is_about_message:
                self._note_refusal(place, str(fault.failure(service).problem))
            else:
                failed_groups.add(group)
                self.note_failure(fault.failure(service))


def _read_sqs(status: int, answer: bytes) -> Results | Fault:
    try:
        found: Any = orjson.loads(answer)
        if status != 200:
            return Fault(status, *error_of(found))
        results: Results = {it["Id"]: None for it in found.get("Successful") or ()}
        for it in found.get("Failed") or ():
            whose = 400 if it.get("SenderFault") else 500
            results[it["Id"]] = Fault(whose, str(it.get("Code", "")), str(it.get("Message", "")))
    except orjson.JSONDecodeError, AttributeError, KeyError, TypeError:
        # Some servers write their errors in the XML of the former protocol, which SNS shares.
        if isinstance(in_xml := _read_sns(status, answer), Fault) and in_xml.code:
            return in_xml
        return Fault(status, text="the answer is not that of SendMessageBatch")
    return results


def _read_sns(status: int, answer: bytes) -> Results | Fault:
    try:
        root = ElementTree.fromstring(answer)
    except ElementTree.ParseError, LookupError, ValueError:  # The last two are of encodings.
        return Fault(status, text="the answer is not that of PublishBatch")

    def text(element: ElementTree.Element, name: str) -> str:
        return element.findtext(f".//{{*}}{name}", "")

    if status != 200:
        return Fault(status, text(root, "Code"), text(root, "Message"))
    results: Results = {text(it, "Id"): None for it in root.iterfind(".//{*}Successful/*")}
    for it in root.iterfind(".//{*}Failed/*"):
        whose = 400 if text(it, "SenderFault") == "true" else 500
        results[text(it, "Id")] = Fault(whose, text(it, "Code"), text(it, "Message"))
    return results
