"""What triggers do for a search index. cluster/features/test_search_index.py has a real one."""

import asyncio

import orjson
import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.triggers.opensearch import IS_LOST, MAPPINGS, MAY_BE_LOST
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.progress import DEAD_LETTERS, DELIVERED, ERRORS
from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.targets import binding, credentials, opensearch
from stator_node.features.triggers.targets.posts import Answer, NoAnswer
from support.one_node import item
from support.triggers.triggering import in_a_cluster, in_one_process, number_of

KEY = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
USER = {"username": "ann", "password": "secret"}


def bind_index(music):
    music.kept.functions.of_flags["f"] = Target("http://index/music", "opensearch")


def versions(music):
    return [int(each["dynamodb"]["SequenceNumber"]) for each in music.function.taken]


def test_a_target_keeps_only_the_credentials_that_it_uses():
    url = "https://host:9200/behind/proxy/music"

    plain = opensearch.target_of(f"opensearch+{url}", KEY | USER)
    signed = opensearch.target_of(f"opensearch+{url}?region=eu-west-1", KEY | USER)

    assert (plain, signed.headers) == (Target(url, "opensearch", headers=USER), KEY)


@pytest.mark.parametrize(
    "rest, said",
    [
        *((f"host{path}", "index's name") for path in ("", "/", "/A", "/_all", "/a*", "/../a")),
        ("/music", "the URL of an index is"),
        ("host/music?pipeline=secret", "the URL of an index is"),
        ("host/music?service=es", "need a Region"),
        ("host/music?region=a&service=s3", "es or aoss"),
        ("host/music?region=a", "there is no AWS_ACCESS_KEY_ID"),
    ],
)
def test_a_wrong_url_is_refused_with_what_is_wrong(rest, said):
    with pytest.raises(ValueError, match=said) as refusal:
        opensearch.target_of(f"opensearch+http://{rest}", USER)
    assert "secret" not in str(refusal.value)


@in_one_process
async def test_a_mapping_is_refused_with_a_window_or_without_new_images(music):
    bind_index(music)
    with pytest.raises(DynamoDBError, match="set TumblingWindowInSeconds to 0"):
        await music.map(TumblingWindowInSeconds=5)

    for stream in (
        {"StreamEnabled": False},
        {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
    ):
        await music.call("UpdateTable", TableName="Music", StreamSpecification=stream)
        await asyncio.sleep(30)
    with pytest.raises(DynamoDBError, match="map a stream of NEW_IMAGE or"):
        await music.map()


async def existing_items_are_newer_than_all_that_an_earlier_mapping_sent(music):
    """So the items of a restored table replace those that the index has of later days."""
    bind_index(music)
    await music.add()
    await music.put(1, pk="a")
    await music.put(2, pk="b")
    await music.has_taken(1, 2)
    await music.service.delete(music.trigger.uuid)

    await music.add(has_items=True)
    await music.until(lambda: len(music.function.taken) == 4)
    await music.put(3, pk="a")
    await music.until(lambda: len(music.function.taken) == 5)

    _, before, *existing, after = versions(music)
    assert before < min(existing) and max(existing) < after


test_existing_items_in_one_process = in_one_process(
    existing_items_are_newer_than_all_that_an_earlier_mapping_sent
)
test_existing_items_in_a_cluster = in_a_cluster(
    existing_items_are_newer_than_all_that_an_earlier_mapping_sent
)


@in_one_process
async def test_a_crash_after_a_delete_repeats_no_earlier_put(music):
    bind_index(music)
    await music.add()
    await music.put(1)
    await music.until(lambda: music.function.taken)
    await music.call("DeleteItem", TableName="Music", Key=item("a"))
    await music.until(lambda: len(music.function.taken) == 2)

    await music.restart()
    bind_index(music)
    await asyncio.sleep(5)

    assert [each["eventName"] for each in music.function.taken] == ["INSERT", "REMOVE", "REMOVE"]


@in_a_cluster
async def test_a_redrive_drops_the_letters_of_items_that_have_changed_or_gone(music):
    bind_index(music)
    refusing = lambda count: Outcome(count, refused=tuple((at, "no") for at in range(count)))
    music.function.handler = lambda event: refusing(len(event["Records"]))
    await music.add()
    for number, name in enumerate(("changed", "deleted", "same")):
        await music.put(number, pk=name)
    await music.until(lambda: music.status.counts[DEAD_LETTERS] == 3)
    music.function.handler = lambda _: None
    await music.put(7, pk="changed")
    await music.call("DeleteItem", TableName="Music", Key=item("deleted"))
    await music.until(lambda: len(music.function.taken) == 2)

    answer = await music.ask("StatorRedriveDeadLetters", UUID=music.trigger.uuid)

    assert [*map(number_of, music.function.taken[2:])] == [2]
    assert (answer, await music.letters()) == ({"Delivered": 3}, ([], ""))


@in_one_process
async def test_a_redrive_does_not_compare_letters_with_a_later_table_of_the_same_name(music):
    bind_index(music)
    music.function.handler = lambda _: Outcome(1, refused=((0, "no"),))
    await music.add()
    await music.put(1)
    await music.until(lambda: music.status.counts[DEAD_LETTERS] == 1)
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)
    await music.make_music()

    with pytest.raises(DynamoDBError, match="Music was deleted"):
        await music.ask("StatorRedriveDeadLetters", UUID=music.trigger.uuid)

    assert [len((await music.letters())[0]), len(music.function.events)] == [1, 1]


class Index:
    """It takes one record at a time. `mappings` None: it is absent."""

    def __init__(self):
        self.mappings, self.is_away = None, False

    async def post(self, _target, _body, _headers, method):
        if self.is_away:
            return Answer(503, {}, b"")
        if method == "PUT":
            self.mappings = MAPPINGS
        if method == "POST":
            return Answer(200, {}, b'{"errors":false,"items":[{}]}')
        status = 404 if self.mappings is None else 200
        return Answer(status, {}, orjson.dumps({"music": {"mappings": self.mappings}}))


def test_a_lost_index_is_told_of_and_made_again_only_for_a_new_mapping(caplog, monkeypatch):
    monkeypatch.setattr(opensearch, "CHECK_SECONDS", 0)
    index = Index()

    async def story(music):
        bind_index(music)
        music.function.instead = lambda it, event, _: opensearch.send(index.post, it, event)
        await music.put(1)
        await music.add(has_items=True)
        await music.until(lambda: music.status.counts[DELIVERED])

        index.mappings, index.is_away = None, True
        await music.put(2)
        await music.until(lambda: music.status.progress.problem)
        index.is_away, errors = False, music.status.counts[ERRORS]
        await music.until(lambda: IS_LOST in caplog.text, seconds=90)
        assert music.status.progress.last_error == music.status.progress.problem == IS_LOST
        assert music.status.counts[ERRORS] > errors and index.mappings is None

        index.mappings = {}  # as the bulk API makes it
        await music.until(lambda: music.status.progress.problem == MAY_BE_LOST)

        index.mappings = None
        await music.service.delete(music.trigger.uuid)
        await music.add(has_items=True)
        await music.until(lambda: music.status.counts[DELIVERED])

    in_one_process(story)()


def test_a_mapping_that_has_fed_one_index_makes_another(monkeypatch):
    monkeypatch.setattr(opensearch, "CHECK_SECONDS", 0)
    index = Index()

    async def story(music):
        bind_index(music)
        music.function.instead = lambda it, event, _: opensearch.send(index.post, it, event)
        await music.add()
        await music.put(1)
        await music.until(lambda: music.status.counts[DELIVERED])

        music.kept.functions.of_flags["f"] = Target("http://index/other", "opensearch")
        await asyncio.sleep(5)
        index.mappings = None
        await music.put(2)

        await music.until(lambda: music.status.counts[DELIVERED] == 2)
        assert index.mappings == MAPPINGS

    in_one_process(story)()


@pytest.mark.parametrize("api_key", ["aWQ6a2V5\n", "id:key"])
def test_an_api_key_is_sent_as_elastic_wants_it_and_is_never_shown(tmp_path, api_key):
    url = f"opensearch+https://host/music?credentials={tmp_path}"
    (tmp_path / "api_key").write_text(api_key)

    target = binding.of_flag(url, None)

    assert credentials.sent_headers(target) == {"Authorization": "ApiKey aWQ6a2V5"}
    assert credentials.without_secrets(Outcome(0, "aWQ6a2V5"), target).problem == "(left out)"
    (tmp_path / "api_key").write_text("two\nlines")
    with pytest.raises(ValueError, match="api_key must be one word"):
        binding.of_flag(url, None)


class Alias:
    """Its last index gets the writes. Requests of the method `silent` time out."""

    def __init__(self, *indexes):
        self.indexes, self.properties, self.error, self.silent = [*indexes], {}, None, None

    async def follow(self, music, name):
        music.kept.functions.of_flags["f"] = Target(f"http://index/{name}", "opensearch")
        music.function.instead = lambda it, event, _: opensearch.send(self.post, it, event)
        await music.add(retries=0)
        await music.put(1)

    async def post(self, _target, body, _headers, method):
        if method == self.silent:
            raise NoAnswer(f"{method} has timed out")
        if method == "PUT" and b"gc_deletes" in body:
            return Answer(400, {}, b"Settings [index.gc_deletes] are not available")
        if method == "PUT":
            self.indexes = ["made"]
        mappings = MAPPINGS | {"properties": self.properties}
        answer = {name: {"mappings": mappings} for name in self.indexes}
        if method == "POST":
            result = {"status": 400, "error": self.error} if self.error else {"status": 201}
            answer = {"items": [{"index": result | {"_index": self.indexes[-1]}}]}
        return Answer(200 if self.indexes else 404, {}, orjson.dumps(answer))


@in_a_cluster
async def test_a_rollover_is_named_at_the_first_change_and_that_change_is_kept(music):
    await (alias := Alias("a-1")).follow(music, "rolled")
    await music.until(lambda: music.status.counts[DELIVERED])

    alias.indexes.append("a-2")
    await music.put(2)

    await music.until(lambda: "alias over 2 indexes" in str(music.status.progress.problem))
    assert music.status.progress.problem.endswith("a-1, a-2")
    assert music.status.counts[DELIVERED] == 1
    alias.indexes = ["reindexed"]
    await music.until(lambda: music.status.counts[DELIVERED] == 2)


@in_one_process
async def test_an_index_that_does_not_answer_uses_no_retry(music):
    alias = Alias("a")
    alias.silent = "GET"
    await alias.follow(music, "silent")
    for alias.silent in ("GET", "POST"):
        await music.until(lambda: music.status.progress.problem == f"{alias.silent} has timed out")

    alias.silent = None

    await music.until(lambda: music.status.counts[DELIVERED])


@in_one_process
async def test_an_index_is_made_without_the_setting_that_its_server_refuses(music):
    await Alias().follow(music, "serverless")

    await music.until(lambda: music.status.counts[DELIVERED])


@in_one_process
async def test_the_attribute_that_has_used_up_the_fields_is_named_with_the_remedy(music):
    alias, text = Alias("a"), {"fields": {"keyword": {}}}
    alias.properties = {"pk": text, "tags": {"properties": {f"k{n}": text for n in range(498)}}}
    alias.error = {"type": "illegal_argument_exception", "reason": "Limit of total fields [1000] "}

    await alias.follow(music, "wide")

    await music.until(lambda: music.status.counts[DEAD_LETTERS])
    said = music.status.progress.last_error
    assert "999 fields, 997 of them in `tags`" in said and "total_fields.limit" in said
