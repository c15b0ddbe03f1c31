"""A redrive takes turns with the deliveries, in virtual time."""

from support.triggers.limited_calls import SlowHandler, limited
from support.triggers.triggering import in_one_process, poisoned


@in_one_process
async def test_a_redrive_waits_for_the_call_that_runs(music):
    music.kept.functions.of_flags["f"] = limited(1)
    music.function.handler = poisoned(1)
    trigger = await music.add(retries=0)
    await music.put(1)
    await music.until(lambda: music.status.counts["DeadLetters"])
    music.function.handler = handler = SlowHandler(1)
    await music.put(2)
    await music.until(lambda: handler.running)

    assert await music.ask("StatorRedriveDeadLetters", UUID=trigger.uuid) == {"Delivered": 1}
    assert (music.function.numbers, handler.most) == ([2, 1], 1)
