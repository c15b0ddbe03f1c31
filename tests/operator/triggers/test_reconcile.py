"""Triggers, from object to function: a real supervisor and storage pods, in virtual time."""

import asyncio
import base64

import pytest

from model.objects import apply_from_git, lose, restore, rewind, snapshot
from real_supervisor import NAMESPACE, POOL
from resource_changes import an_object, pool_spec
from samples.sample_trigger import HEADER, QUEUE, SERVICE, trigger_spec
from shared_pool import SHARED, Namespace, remove_role, set_teams, team
from stator_core.features.triggers.outcomes import WITHOUT_ANSWER
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.pools.planning.missing_objects import missing_conditions
from stator_operator.triggers.plan import request
from support.triggers.triggering import poisoned
from trigger_shop import OWNER, STREAM, in_a_shop, take_changes


@in_a_shop
async def test_what_is_missing_is_told_and_nothing_is_lost_meanwhile(shop):
    shop.server.remove("services", NAMESPACE, "handler")
    shop.apply(header=HEADER)
    await shop.says("TableUnknown")
    await shop.put_table(streamSpecification=None)
    await shop.says("NoStream")
    await shop.put_table()
    await shop.write(1)
    await shop.says("ServiceUnknown")
    shop.put("Service", spec=SERVICE)
    await shop.says("SecretUnusable")
    assert shop.function.events == []
    shop.put_secret(b"s3cret")
    status = await shop.says("Active")
    await shop.music.has_taken(1)
    assert [(it.uuid, it.owner) for it in shop.music.service.triggers.values()] == [
        (status["uuid"], OWNER)
    ]

    shop.put_secret(b"s3cret too")
    await shop.look()
    await asyncio.sleep(1)
    await shop.write(2)
    await shop.music.has_taken(1, 2)
    assert [it["Authorization"] for it in shop.headers] == ["s3cret", "s3cret too"]

    shop.put("Service", spec=SERVICE | {"type": "ExternalName"})
    await shop.says("ServiceUnusable")
    await asyncio.sleep(1)
    await shop.write(3)
    await shop.music.has_taken(1, 2)
    assert "spec.streamSpecification" in shop.events()["NoStream"]
    assert {"TableUnknown", "ServiceUnknown", "SecretUnusable", "Active"} < shop.events().keys()
    assert "s3cret" not in str(shop.server.of("Event") + shop.server.of("Trigger"))


@in_a_shop
async def test_settings_reach_the_mapping_and_a_wrong_one_changes_nothing(shop):
    await shop.put_table()
    await shop.write(1)
    shop.apply(startingPosition="ExistingItems", suspend=True)
    uuid = (await shop.says("Suspended"))["uuid"]
    odd = [{"pattern": '{"dynamodb": {"NewImage": {"n": {"N": ["1", "3"]}}}}'}]
    more = {"batchSize": 7, "parallelizationFactor": 2, "reportBatchItemFailures": True}
    shop.apply(startingPosition="ExistingItems", suspend=True, filters=odd, **more)
    await shop.look()
    await shop.music.has_taken()
    shop.apply(startingPosition="ExistingItems", filters=odd, **more)
    await shop.says("Active")
    await shop.music.has_taken(1)
    kept = shop.music.service.triggers[uuid]
    assert (kept.settings.batch_size, kept.feed.groups, kept.settings.reports_failures) == (
        *more.values(),
    )

    shop.apply(startingPosition="ExistingItems", filters=[{"pattern": "{"}])
    await shop.says("InvalidSpec")
    assert "it is no JSON" in shop.events()["InvalidSpec"]
    await shop.write(2, 3)
    await shop.music.has_taken(1, 3)
    assert shop.music.service.triggers[uuid] is kept


@pytest.mark.long
@in_a_shop
async def test_nothing_is_written_at_rest_or_while_all_goes_well_and_little_while_it_fails(shop):
    async def writes_in(looks):
        shop.server.asked.clear()
        for _ in range(looks):
            await shop.write(next(numbers))
            await asyncio.sleep(2)
            await shop.look()
        return sum(it.plural == "triggers" for it in shop.server.writes)

    def fail(_):
        raise ValueError(f"call {next(numbers)}")

    numbers = iter(range(1_000))
    await shop.put_table()
    shop.apply()
    status = await shop.says("Active")
    kept = shop.music.service.triggers[status["uuid"]]
    await shop.kept.close()
    shop.kept.begin()
    assert await writes_in(17) == 0
    assert shop.music.service.triggers[status["uuid"]] is kept

    shop.function.handler = fail
    assert await writes_in(18) == 2
    status = await shop.says("Stalled")
    assert (status["lagSeconds"], status["lastError"]) == (15, WITHOUT_ANSWER)
    assert "The function has failed" in shop.events()["Stalled"]
    assert "ValueError" not in f"{status} {shop.events()}"


@pytest.mark.long
@in_a_shop
async def test_only_a_new_table_gets_a_new_mapping_and_so_does_a_pool_that_lost_it(shop):
    await shop.put_table()
    shop.apply()
    uuids = [(await shop.says("Active"))["uuid"]]

    async def gets_another():
        uuids.append((await shop.until(lambda status: status["uuid"] not in uuids))["uuid"])
        assert [*shop.music.service.triggers] == uuids[-1:]

    shop.apply(suspend=True)
    await shop.says("Suspended")
    await shop.write(1)
    await shop.put_table(streamSpecification={"streamEnabled": False})
    await shop.write(2)
    await shop.put_table()
    shop.apply()
    assert (await shop.says("Active"))["uuid"] == uuids[0]
    await shop.music.has_taken(1, 2)

    await shop.kept.api.delete("Table", NAMESPACE, "music", shop.kept.object()["metadata"]["uid"])
    await shop.kept.until(lambda: not shop.server.of("Table"))
    await shop.says("TableUnknown")
    await shop.put_table()
    await shop.write(3)
    await gets_another()
    await shop.music.has_taken(1, 2, 3)

    await shop.music.service.delete(uuids[-1])
    shop.music.kept.functions.bind(OWNER, None)
    await shop.write(4)
    await shop.look()
    await shop.music.until(lambda: shop.function.numbers[-1] == 4)


@in_a_shop
async def test_a_deleted_object_leaves_nothing_whoever_was_away(shop):
    await shop.put_table()
    shop.apply()
    first = await shop.says("Active")
    assert "finalizers" not in (await shop.look())["metadata"]
    shop.server.remove("triggers", NAMESPACE, "one")
    shop.apply()
    await shop.kept.triggers.remove_orphans(NAMESPACE, POOL)
    assert [*shop.music.service.triggers] == [first["uuid"]]
    second = await shop.says("Active")
    assert [*shop.music.service.triggers] == [second["uuid"]] != [first["uuid"]]

    shop.server.remove("triggers", NAMESPACE, "one")
    await shop.look()
    assert shop.left == []

    shop.apply()
    await shop.says("Active")
    shop.kept.supervisor.is_away = True
    assert condition_of(await shop.look(), "Ready")["status"] == "Unknown"
    shop.server.remove("triggers", NAMESPACE, "one")
    await shop.look()
    shop.kept.supervisor.is_away = False
    assert len(shop.left) == 2
    await shop.kept.triggers.remove_orphans(NAMESPACE, POOL)
    assert shop.left == []
    await shop.write(1)
    await shop.music.has_taken()


@pytest.mark.long
@in_a_shop
async def test_dead_letters_get_an_object_even_in_a_tables_own_pool_and_go_with_it(shop):
    shop.kept.put_supervisor("music")
    await shop.put_table(pool=None, storage=pool_spec() | {"podsPerZone": 1})
    taking = asyncio.create_task(take_changes(shop, "music"))
    shop.function.handler = poisoned(1)
    shop.apply(maximumRetryAttempts=0, batchSize=1)
    await shop.says("Active")
    await shop.write(1, 2)
    status = await shop.until(lambda status: status["deadLetters"])
    await shop.music.has_taken(2)
    assert (status["deadLetters"], status["lastError"]) == (1, WITHOUT_ANSWER)

    (made,) = [it for it in shop.server.of("Table") if it["spec"]["tableName"] != "Music"]
    own, spec = made["metadata"], made["spec"]
    assert (own["namespace"], spec["pool"]) == (NAMESPACE, "music")
    assert (spec["tableName"], spec["timeToLive"]["enabled"]) == ("Music.dead-letters", True)
    assert [it["name"] for it in own["ownerReferences"]] == ["music"]
    await shop.kept.until_rest(own["name"])
    await shop.kept.api.delete("Table", NAMESPACE, "music", shop.kept.object()["metadata"]["uid"])
    pools = lambda: [each["metadata"] for each in shop.server.of("StoragePool")]
    await shop.kept.until(lambda: not any(each.get("ownerReferences") for each in pools()))
    taking.cancel()


@in_a_shop
async def test_a_limit_of_calls_reaches_the_target_and_goes_with_its_field(shop):
    async def target_after(**spec):
        shop.apply(**spec)
        await shop.says("Active")
        (trigger,) = shop.music.service.triggers.values()
        target = shop.music.service.definition(trigger).target
        (listed,) = (await shop.music.ask("StatorListTriggers"))["Triggers"]
        return target.limit, target.concurrency, listed.get("MaximumConcurrency")

    await shop.put_table()

    assert await target_after(maximumConcurrency=1) == (1, 1, 1)
    assert await target_after() == (None, 64, None)


def put_key(shop, **entries):
    shop.put("Secret", data={name: base64.b64encode(it).decode() for name, it in entries.items()})


def allow(shop, *urls):
    pool = shop.server.objects["storagepools", NAMESPACE, POOL]
    shop.server.put(pool | {"spec": pool["spec"] | {"allowedTargets": [*urls], "archive": {}}})


@pytest.mark.long
@in_a_shop
async def test_a_queue_gets_records_only_while_it_is_allowed_and_with_its_own_key(shop):
    await shop.put_table()
    shop.apply(target={"url": QUEUE, "credentialsSecretName": "handler"})
    put_key(shop, AWS_ACCESS_KEY_ID=b"s3cret")
    await shop.says("TargetNotAllowed")
    await shop.write(1)
    allow(shop, "sqs+https://sqs.example")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_SECRET_ACCESS_KEY", "of the pool")
        await shop.says("InvalidSpec")
    assert "spec.target: there is no AWS_SECRET_ACCESS_KEY" in shop.events()["InvalidSpec"]
    put_key(shop, AWS_ACCESS_KEY_ID=b"s3cret", AWS_SECRET_ACCESS_KEY=b"s3cret2")
    await shop.says("Active")
    await shop.music.has_taken(1)
    assert shop.headers == [{"AWS_ACCESS_KEY_ID": "s3cret", "AWS_SECRET_ACCESS_KEY": "s3cret2"}]

    allow(shop)
    await shop.says("TargetNotAllowed")
    await asyncio.sleep(1)
    await shop.write(2)
    await shop.music.has_taken(1)
    assert "s3cret" not in str(shop.server.of("Event") + shop.server.of("Trigger"))


@in_a_shop
async def test_an_index_and_a_bucket_are_bound(shop):
    await shop.put_table()
    allow(shop, "s3://lake")
    for url in (f"opensearch+http://handler.{NAMESPACE}.svc/music", "s3://lake/a?seconds=1"):
        shop.apply(target={"url": url}, timeoutSeconds=7)
        await shop.says("Active")
        bound = shop.music.kept.functions[OWNER]
        assert (bound.url, bound.timeout_seconds) == (url.removeprefix("opensearch+"), 7)


@in_a_shop
async def test_another_index_gets_the_existing_items_and_another_key_or_option_does_not(shop):
    async def times_sent(path, key=b"a", state="Active", **more):
        put_key(shop, AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=key)
        target = {"url": f"opensearch+http://handler.{NAMESPACE}.svc/{path}"}
        target["credentialsSecretName"] = "handler"
        shop.apply(target=target, startingPosition="ExistingItems", **more)
        await shop.says(state)
        await asyncio.sleep(1)
        return len(shop.function.taken)

    await shop.put_table()
    await shop.write(1)

    assert await times_sent("one?region=a") == 1
    assert await times_sent("one?region=a", key=b"", state="SecretUnusable") == 1
    assert await times_sent("one?region=b", key=b"b") == 1
    assert await times_sent("two?region=b", state="InvalidSpec", filters=[{"pattern": "{"}]) == 1
    assert len(shop.music.service.triggers) == 1
    assert await times_sent("two?region=b") == 2
    assert shop.urls[-1].endswith("/two?region=b") and len(shop.music.service.triggers) == 1


@pytest.mark.long
@in_a_shop
async def test_its_own_queue_is_told_of_failures_and_goes_with_it(shop):
    await shop.put_table()
    allow(shop, "sqs+https://sqs.example")
    put_key(shop, AWS_ACCESS_KEY_ID=b"a", AWS_SECRET_ACCESS_KEY=b"b")
    shop.function.handler = poisoned(1)
    shop.apply(maximumRetryAttempts=0, onFailure={"url": QUEUE, "credentialsSecretName": "handler"})
    await shop.says("Active")
    await shop.kept.triggers.remove_orphans(NAMESPACE, POOL)
    await shop.write(1)
    taking = asyncio.create_task(take_changes(shop, POOL))
    await shop.music.until(lambda: shop.urls[-1:] == [QUEUE.removeprefix("sqs+")])
    taking.cancel()

    shop.server.remove("triggers", NAMESPACE, "one")
    await shop.look()
    assert shop.left == []


@in_a_shop
async def test_a_secret_of_any_pool_is_not_sent_even_by_a_trigger_that_had_it(shop):
    await shop.put_table()
    put_key(shop, token=b"s3cret", username=b"s3cret")
    shop.apply(header=HEADER)
    await shop.says("Active")
    other = an_object("StoragePool", pool_spec() | {"encryption": {"keysSecretName": "handler"}})
    other["metadata"] |= {"namespace": NAMESPACE, "name": "other"}
    shop.server.put(other)

    await shop.says("SecretUnusable")
    await asyncio.sleep(1)
    await shop.write(1)
    await shop.music.has_taken()
    assert shop.headers == [] and "spec.header.secretKeyRef" in shop.events()["SecretUnusable"]

    url = f"opensearch+http://handler.{NAMESPACE}.svc/music"
    shop.apply(target={"url": url, "credentialsSecretName": "handler"})
    assert "spec.target.credentials" in condition_of(await shop.look(), "Ready")["message"]


@pytest.mark.long
@in_a_shop
async def test_a_teams_trigger_uses_its_own_namespace_and_pauses_while_it_is_withdrawn(shop):
    kept, teams = shop.kept, (team("red", tablePrefix="Mu"), team("blue"))
    red, blue = Namespace(kept, "red"), Namespace(kept, "blue")
    set_teams(kept, *teams, allowedTargets=[QUEUE.partition("?")[0]])
    await red.table("Music", streamSpecification=STREAM)
    shop.put_secret(b"the pool's")
    shop.put("Service", spec=SERVICE, metadata={"name": "handler", "namespace": "red"})
    blue.put("Trigger", "Music", {"pool": SHARED}, **trigger_spec())
    assert await blue.look("Trigger", "Music") == "TableUnknown"
    for spec, reason in (
        ({"header": HEADER}, "SecretUnusable"),
        ({"target": {"url": QUEUE}}, "TargetNotAllowed"),
        ({"target": {"url": "opensearch+http://handler.shop.svc/a"}}, "TargetNotAllowed"),
        ({}, "Accepted"),
    ):
        assert await red.apply("Trigger", "Music", **trigger_spec(**spec)) == reason

    async def calls_after_a_write(number):
        await kept.triggers.remove_orphans(NAMESPACE, POOL)
        await asyncio.sleep(3)
        await shop.write(number)
        await asyncio.sleep(5)
        return len(shop.urls)

    assert await calls_after_a_write(1) == 1
    assert shop.urls[0].startswith("http://handler.red.svc:80/")
    assert [trigger.team for trigger in shop.music.service.triggers.values()] == ["red"]
    set_teams(kept)
    assert await red.look("Trigger", "Music") == "NamespaceNotAllowed"
    assert await calls_after_a_write(2) == 1
    remove_role(kept, "red")
    await kept.triggers.remove_orphans(NAMESPACE, POOL)
    await asyncio.sleep(3)
    remove_role(kept, None)
    assert len(shop.music.service.triggers) == 1
    set_teams(kept, *teams)
    await red.look("Trigger", "Music")
    assert await calls_after_a_write(3) == 3
    await red.delete("Trigger", "Music")
    await kept.triggers.remove_orphans(NAMESPACE, POOL)
    await asyncio.sleep(3)
    assert shop.left == []


@pytest.mark.long
@in_a_shop
async def test_a_teams_deleted_table_is_sent_to_its_end_though_another_has_its_name(shop):
    kept, red, blue = shop.kept, Namespace(shop.kept, "red"), Namespace(shop.kept, "blue")
    set_teams(kept, team("red", tablePrefix="Mu"))
    await red.table("Music", streamSpecification=STREAM, deletionPolicy="Delete")
    shop.put("Service", spec=SERVICE, metadata={"name": "handler", "namespace": "red"})
    assert await red.apply("Trigger", "Music", **trigger_spec(suspend=True)) == "Accepted"
    await shop.write(1)
    await red.delete("Table", "Music")
    set_teams(kept, team("red"), team("blue", tablePrefix="Mu"))
    await blue.table("Music", streamSpecification=STREAM)
    await shop.write(2)

    assert await red.apply("Trigger", "Music", **trigger_spec()) == "TableUnknown"
    await kept.triggers.remove_orphans(NAMESPACE, POOL)
    await asyncio.sleep(3)

    await shop.music.has_taken(1)
    assert "red/Music" in shop.music.kept.functions


async def sending_existing_items(shop):
    await shop.put_table()
    await shop.write(1)
    early = snapshot(shop.server)
    shop.apply(startingPosition="ExistingItems")
    await shop.says("Active")
    await shop.music.has_taken(1)
    return early, snapshot(shop.server, "Trigger")


async def write_while_away(shop, *numbers):
    taken = [*shop.function.numbers]
    await shop.kept.triggers.remove_orphans(NAMESPACE, POOL)
    await asyncio.sleep(1)
    await shop.write(*numbers)
    await shop.music.has_taken(*taken)


@in_a_shop
async def test_a_forgotten_trigger_pauses_and_goes_on_where_it_stood(shop):
    early, saved = await sending_existing_items(shop)
    rewind(shop.server, early)
    await write_while_away(shop, 2, 3)
    assert len(shop.music.service.triggers) == 1
    await (records := shop.kept.observer.records).sweep(NAMESPACE, POOL)
    (said,) = missing_conditions({}, records.missing[NAMESPACE, POOL])
    assert f"lost Trigger/{OWNER}." in said.message

    lose(shop.server, "Table")  # Only its record says where the table is.
    apply_from_git(shop.server, saved)
    await shop.says("Active")
    await shop.music.has_taken(1, 2, 3)


@in_a_shop
async def test_a_copy_of_a_deleted_trigger_goes_on_and_a_new_one_starts_afresh(shop):
    _, saved = await sending_existing_items(shop)
    lose(shop.server, "Trigger")
    await write_while_away(shop, 2, 3)
    assert shop.left == []
    restore(shop.server, saved)
    await shop.says("Active")
    await shop.music.has_taken(1, 2, 3)

    lose(shop.server, "Trigger")
    await write_while_away(shop, 4, 5)
    apply_from_git(shop.server, saved)
    await shop.says("Active")
    await shop.music.has_taken(1, 2, 3, 5)
    assert len(shop.cluster.catalog.tables["Music"].triggers) == 1


@in_a_shop
async def test_a_mapping_without_a_record_is_taken_over(shop):
    await sending_existing_items(shop)
    restore(shop.server, lose(shop.server, "Trigger"))
    (body,) = shop.server.of("Trigger")
    made = await shop.kept.supervisor.ask(None, "PUT", f"/v1/triggers/{OWNER}", request(body, {}))

    assert (await shop.says("Active"))["uuid"] == made["uuid"]


@in_a_shop
async def test_a_trigger_that_was_lost_before_it_had_a_record_goes_on(shop):
    await shop.put_table()
    shop.apply()
    (body,) = lose(shop.server, "Trigger")
    made = await shop.kept.supervisor.ask(None, "PUT", f"/v1/triggers/{OWNER}", request(body, {}))
    await write_while_away(shop, 1)
    shop.apply()

    assert (await shop.says("Active"))["uuid"] == made["uuid"]
    await shop.music.has_taken(1)


@in_a_shop
async def test_a_copy_from_before_a_trigger_was_recreated_goes_on_where_its_name_stood(shop):
    _, saved = await sending_existing_items(shop)
    apply_from_git(shop.server, lose(shop.server, "Trigger"))
    second = await shop.says("Active")
    lose(shop.server, "Trigger")
    restore(shop.server, saved)

    assert (await shop.says("Active"))["uuid"] == second["uuid"]
