"""What is stored of `Trigger` objects' functions."""

from stator_core.features.triggers.trigger import Target
from support.triggers.triggering import in_one_process

QUEUE = Target("http://queue", "sqs", headers={"AWS_SECRET_ACCESS_KEY": "hush"})


@in_one_process
async def test_a_binding_lasts_until_it_is_replaced_or_removed(music):
    for target in (QUEUE, Target("http://service"), None):
        music.kept.functions.bind("a/b", target)
        await music.restart()
        assert music.kept.functions.get("a/b") == target
