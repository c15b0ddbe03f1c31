"""Dead letters are kept whole, and read in pages."""

import orjson

from support.one_node import item
from support.triggers.triggering import (
    in_one_process,
    poisoned,
)


@in_one_process
async def test_a_record_larger_than_an_item_is_kept_whole_and_letters_come_in_pages(music):
    music.function.handler = poisoned(1, 2, 3)
    await music.add(retries=0)
    for number in (1, 2, 3):
        await music.call("PutItem", TableName="Music", Item=item(n=number, s="ü" * 190_000))
    await music.until(lambda: music.status.counts["DeadLetters"] == 3)

    first, marker = await music.letters(2)
    last, end = await music.letters(2, marker)
    sent = [record for each in music.function.events for record in each["Records"]]
    assert [orjson.loads(each.record.json) for each in first + last] == sent and not end
    await music.kept.dead_letters.delete(["Music.dead-letters"], first)
    assert await music.letters() == (last, "")
