"""What is stored of `Trigger` objects' functions, also for a supervisor that is rolled back."""

from stator_core.features.triggers.trigger import Target
from stator_node.engine.storage.records import Records
from support.triggers.triggering import in_one_process

QUEUE = Target("http://queue", "sqs", headers={"AWS_SECRET_ACCESS_KEY": "hush"})


def read_by_release_0_2_0(music):
    return Records(music.process.store, "function", print)


@in_one_process
async def test_a_target_with_a_scheme_lasts_and_is_hidden_from_release_0_2_0(music):
    music.kept.functions.bind("a/b", Target("http://service"))
    of_service = read_by_release_0_2_0(music)["a/b"]
    music.kept.functions.bind("a/b", QUEUE)
    await music.restart()
    assert (music.kept.functions["a/b"], dict(read_by_release_0_2_0(music))) == (QUEUE, {})

    read_by_release_0_2_0(music).save({"a/b": of_service})  # as it does while it is back
    await music.restart()
    assert music.kept.functions["a/b"] == Target("http://service")

    music.kept.functions.bind("a/b", None)
    await music.restart()
    assert "a/b" not in music.kept.functions
