"""What waits for a slow Region is bounded, and the member learns of every loss."""

import asyncio

from stator_core.errors import ServiceUnavailable
from stator_core.features.global_tables.strong.messages import Reply, note_bytes
from stator_node.features.global_tables.strong import outbox
from stator_node.pending import Tasks
from support.virtual_time import run

NOTES = [Reply(1, number, 1) for number in range(20)]
SENT = [note_bytes(each) for each in NOTES]


def sent_slowly(error=None):
    """A note is sent each second, and a message takes a minute."""
    messages = []

    async def carry(notes):
        messages.append(notes)
        await asyncio.sleep(60)
        if error:
            raise error

    async def main():
        box = outbox.Outbox(carry, Tasks())
        for note in NOTES:
            box.send(note)
            await asyncio.sleep(1)
        await asyncio.sleep(600)
        return messages, box.has_lost, box.trouble

    return run(main())


def test_behind_eight_messages_the_notes_wait_and_then_go_together():
    assert sent_slowly() == ([*([each] for each in SENT[:8]), SENT[8:]], False, None)


def test_a_failure_drops_what_waits():
    assert sent_slowly(ServiceUnavailable("away")) == ([[each] for each in SENT[:8]], True, "away")


def test_older_notes_are_dropped_when_too_many_wait(monkeypatch):
    monkeypatch.setattr(outbox, "WAITING_BYTES_MAX", 9 * len(SENT[0]))

    messages, has_lost, _ = sent_slowly()

    assert (messages[8:], has_lost) == ([SENT[18:]], True)
