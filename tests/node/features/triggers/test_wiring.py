"""Which targets the flags bind, a trigger's OnFailure destination, and the turns of redrives."""

from dataclasses import replace

from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers import renewed_target
from stator_node.features.triggers.flags import FunctionSettings, TargetSettings
from stator_node.features.triggers.functions import on_failure_name
from support.triggers import made_up_protocol
from support.triggers.limited_calls import SlowHandler, limited
from support.triggers.triggering import SETTINGS, in_one_process, poisoned


def test_a_flags_target_follows_its_changed_password_and_keeps_its_limits(tmp_path, monkeypatch):
    made_up_protocol.install(monkeypatch)
    (tmp_path / "password").write_text("old")
    flag = FunctionSettings("g", 7, 2, f"made-up+http://me@h/?credentials={tmp_path}", limit=3)
    monkeypatch.setattr(SETTINGS, "of", {TargetSettings: TargetSettings((flag,))}.get)

    @in_one_process
    async def story(music):
        functions = music.kept.functions
        assert functions["g"].headers["password"] == "old"
        monkeypatch.setattr(renewed_target, "READ_SECONDS", 0)  # It reads the real clock.

        (tmp_path / "password").write_text("new")

        await music.until(lambda: functions["g"].headers["password"] == "new")
        target = functions["g"]
        assert (target.timeout_seconds, target.concurrency, target.limit) == (7, 2, 3)

    story()


@in_one_process
async def test_an_objects_destination_is_told_of_no_other_triggers_failures(music):
    trigger, destination = await music.add(), Target("http://failures")
    music.kept.functions.bind(on_failure_name("shop/a"), destination)

    for owner, expected in (("shop/a", destination), ("shop/b", None), (trigger.owner, None)):
        assert music.service.definition(replace(trigger, owner=owner)).on_failure == expected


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
