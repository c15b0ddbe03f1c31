"""Requests to the Kubernetes API, and what its refusals mean, against a fake one."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from aiohttp import web

from fake_api import Asked, FakeApi, configured, refusal
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.connection import Connection
from stator_operator.kubernetes.errors import (
    ApiError,
    Conflict,
    Gone,
    LeaseInDoubt,
    NotFound,
    Refused,
    TooManyRequests,
    Unavailable,
)


def service(name: str = "one", port: int = 1) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "namespace": "ours", "labels": {"stator.dev/pool": "one"}},
        "spec": {"ports": [{"port": port}]},
    }


def ask(
    what: Callable[[KubernetesApi, FakeApi], Awaitable[Any]],
    answers: Callable[[Asked], web.Response | None] = lambda _: None,
) -> Any:
    """The outcome of asking a fake API."""

    async def asked() -> Any:
        async with FakeApi(answers) as server:
            api = KubernetesApi(server.connection())
            try:
                return await what(api, server)
            finally:
                await api.close()

    return asyncio.run(asked())


def test_what_is_applied_is_there_and_applying_it_again_changes_nothing() -> None:
    async def what(api: KubernetesApi, _: FakeApi) -> None:
        made = await api.apply(service())
        again = await api.apply(service())
        found = await api.get("Service", "ours", "one")

        assert made == again == found
        assert (await api.apply(service(port=2)))["metadata"]["generation"] == 2

    ask(what)


def test_what_is_not_there_is_none() -> None:
    assert ask(lambda api, _: api.get("Service", "ours", "none")) is None


def test_of_an_object_its_metadata_alone_can_be_asked_for() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> None:
        made = server.put(service())

        assert await api.metadata("Service", "ours", "one") == made["metadata"]
        assert [each.is_of_metadata for each in server.asked] == [True]
        assert await api.metadata("Service", "ours", "none") is None

    ask(what)


def test_a_list_is_whole_though_it_comes_in_pages_and_says_what_its_items_are() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> None:
        for number in range(8):
            server.put(service(f"s{number}"))
        other = service("other")
        other["metadata"]["labels"] = {}
        server.put(other)

        found = await api.items("Service", "ours", "stator.dev/pool=one")

        assert [each["metadata"]["name"] for each in found] == [f"s{n}" for n in range(8)]
        assert all((each["kind"], each["apiVersion"]) == ("Service", "v1") for each in found)
        assert len(await api.items("Service", None)) == 9

    ask(what)


def test_a_list_that_is_too_old_to_be_continued_is_begun_again() -> None:
    pages = 0

    def answers(asked: Asked) -> web.Response | None:
        nonlocal pages
        pages += asked.method == "GET"
        return refusal(410, "Expired") if pages == 2 else None

    async def what(api: KubernetesApi, server: FakeApi) -> None:
        for number in range(4):
            server.put(service(f"s{number}"))
        assert len(await api.items("Service", "ours")) == 4

    ask(what, answers)


def test_a_list_that_is_always_too_old_is_given_up() -> None:
    with pytest.raises(Gone):
        ask(lambda api, _: api.items("Service", "ours"), lambda _: refusal(410, "Expired"))


@pytest.mark.parametrize(
    "status,error",
    [
        (400, Refused),
        (403, Refused),
        (404, NotFound),
        (409, Conflict),
        (410, Gone),
        (422, Refused),
        (429, TooManyRequests),
        (500, Unavailable),
        (503, Unavailable),
    ],
)
def test_a_refusal_says_what_it_was_about(status: int, error: type[ApiError]) -> None:
    def answers(_: Asked) -> web.Response:
        return refusal(status, "Because", "spec.ports is wrong", **{"Retry-After": "7"})

    with pytest.raises(error) as refused:
        ask(lambda api, _: api.apply(service()), answers)

    assert (refused.value.status, refused.value.reason) == (status, "Because")
    assert "spec.ports is wrong" in refused.value.message
    assert "/namespaces/ours/services/one" in refused.value.message
    assert refused.value.retry_seconds == 7


def test_an_answer_of_no_api_server_is_no_answer() -> None:
    with pytest.raises(Unavailable):
        ask(lambda api, _: api.apply(service()), lambda _: web.Response(text="<html>hello"))
    with pytest.raises(Unavailable) as refused:
        ask(
            lambda api, _: api.apply(service()),
            lambda _: web.Response(status=502, text="<html>bad gateway"),
        )
    assert "bad gateway" in refused.value.message


def test_nobody_answering_is_an_exception_of_its_own() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> None:
        await server.__aexit__()
        await api.get("Service", "ours", "one")

    with pytest.raises(Unavailable):
        ask(what)


def test_a_version_that_is_not_the_newest_is_a_conflict() -> None:
    async def what(api: KubernetesApi, _: FakeApi) -> None:
        first = await api.create(service())
        await api.replace({**first, "spec": {}})
        with pytest.raises(Conflict):
            await api.replace(first)
        with pytest.raises(Conflict):
            await api.create(service())

    ask(what)


def test_deleting_and_evicting_touch_this_very_object() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> None:
        made = server.put(service())
        await api.delete("Service", "ours", "one", "another")
        assert await api.get("Service", "ours", "one") is not None
        await api.delete("Service", "ours", "one", made["metadata"]["uid"])
        await api.delete("Service", "ours", "one", made["metadata"]["uid"])
        assert await api.get("Service", "ours", "one") is None

        pod = server.put({**service("pod"), "kind": "Pod"})
        await api.evict("ours", "pod", "another")
        assert await api.get("Pod", "ours", "pod") is not None
        await api.evict("ours", "pod", pod["metadata"]["uid"])
        await api.evict("ours", "pod", pod["metadata"]["uid"])
        assert await api.get("Pod", "ours", "pod") is None

    ask(what)


def test_a_status_goes_to_this_very_object_and_makes_none() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> None:
        head = {"apiVersion": "stator.dev/v1alpha1", "kind": "StoragePool"}
        name = {"name": "one", "namespace": "ours"}
        status = {**head, "metadata": {**name, "uid": "u"}, "status": {"pods": 3}}
        with pytest.raises(NotFound):
            await api.apply_status(status)

        server.put({**head, "metadata": {**name, "uid": "another"}, "spec": {}})
        with pytest.raises(Conflict):
            await api.apply_status(status)

        status["metadata"]["uid"] = "another"
        made = await api.apply_status(status)
        assert made["status"] == {"pods": 3}
        assert made["metadata"]["generation"] == 1

    ask(what)


def test_who_may_be_no_longer_the_one_writes_nothing() -> None:
    async def asked() -> None:
        async with FakeApi() as server:
            api = KubernetesApi(server.connection(), lambda: False)
            made = server.put(service())
            assert await api.get("Service", "ours", "one") == made
            for write in (
                api.apply(service()),
                api.create(service("other")),
                api.delete("Service", "ours", "one", made["metadata"]["uid"]),
                api.evict("ours", "one", made["metadata"]["uid"]),
            ):
                with pytest.raises(LeaseInDoubt):
                    await write
            assert server.writes == []
            await api.close()

    asyncio.run(asked())


def test_every_write_but_an_event_is_counted_by_its_kind() -> None:
    counted: list[str] = []

    async def asked() -> None:
        api = FakeApi().client(counted.append)
        made = await api.replace(await api.create(service()))
        await api.apply_status(made | {"status": {}})
        await api.apply(service())
        await api.merge("Service", "ours", "one", {})
        await api.get("Service", "ours", "one")
        await api.delete("Service", "ours", "one", made["metadata"]["uid"])
        await api.evict("ours", "one", "uid")
        await api.create(service() | {"apiVersion": "events.k8s.io/v1", "kind": "Event"})
        await api.close()

    asyncio.run(asked())
    assert counted == ["Service"] * 6 + ["Pod"]


def test_an_api_server_that_forgot_the_token_is_told_the_newest() -> None:
    tokens = iter(("old", "new"))

    def answers(asked: Asked) -> web.Response | None:
        return refusal(401, "Unauthorized") if asked.token == "old" else None

    async def asked() -> None:
        async with FakeApi(answers) as server:
            address = f"http://127.0.0.1:{server.port}"
            api = KubernetesApi(Connection(lambda: configured(address, next(tokens))))
            with pytest.raises(Unavailable):
                await api.get("Service", "ours", "one")
            assert await api.get("Service", "ours", "one") is None
            await api.close()
            assert [each.token for each in server.asked] == ["old", "new"]

    asyncio.run(asked())


@pytest.mark.parametrize("status", [200, 502])
@pytest.mark.parametrize(
    "body,type_",
    [(b"{", "application/json"), (b"\xff", "text/html"), (b"", "image/png")],
)
def test_an_answer_that_cannot_be_read_is_no_answer(status, body, type_) -> None:
    server = FakeApi(lambda _: web.Response(status=status, body=body, content_type=type_))
    with pytest.raises(Unavailable):
        asyncio.run(server.client().apply(service()))


def test_an_answer_that_never_ends_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stator_operator.kubernetes.api.REQUEST_SECONDS_MAX", 0.5)
    short = web.Response(body=b"{", headers={"Content-Length": "2"})
    with pytest.raises(Unavailable, match="TimeoutError"):
        ask(lambda api, _: api.apply(service()), lambda _: short)


@pytest.mark.parametrize(
    "name", ["../../theirs/services/one", "..", ".", "", "%2e%2e", "one/status"]
)
def test_a_name_that_is_a_path_is_nobodys_and_nothing_is_asked(name: str) -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> list[Asked]:
        assert await api.get("Service", "ours", name) is None
        assert await api.get("Service", name, "one") is None
        assert await api.metadata("Service", "ours", name) is None
        await api.delete("Service", "ours", name, "uid")
        await api.evict("ours", name, "uid")
        with pytest.raises(NotFound, match="no name of an object"):
            await api.apply(service(name))
        return server.asked

    assert ask(what) == []


def test_a_name_is_no_query() -> None:
    async def what(api: KubernetesApi, server: FakeApi) -> Any:
        server.put(service())
        return [await api.get("Service", "ours", name) for name in ("one?a=b", "one#a")]

    assert ask(what) == [None, None]
