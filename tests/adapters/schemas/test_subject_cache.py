"""Which requests the subject cache sends, and what it keeps while the registry is down."""

import asyncio
from collections.abc import Callable
from uuid import UUID

import pytest

from ktui.adapters.schemas.subject_cache import REFRESH_INTERVAL_S, ShownSubjects, SubjectCache
from ktui.adapters.schemas.subjects import SubjectRegistry, SubjectVersion
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.schemas.stateful_registry import CONFLUENT_5_4, CONFLUENT_7, StatefulRegistry

ORDER = {"type": "record", "name": "Order", "fields": []}


class Reader:
    """Drives a subject cache until it has no pending requests."""

    def __init__(self, url: str, clock: Callable[[], float] = lambda: 0.0) -> None:
        self._changed = asyncio.Event()
        self.book = SubjectCache(SubjectRegistry(url, 5), self._changed.set, clock)

    async def load(self, wish: ShownSubjects) -> None:
        self.book.set_visible(wish)
        while self.book._tasks:
            self._changed.clear()
            await self._changed.wait()


@pytest.mark.slow
async def test_failed_schema_registry_refresh_keeps_the_cached_subjects() -> None:
    now = [0.0]
    with StubRegistry() as stub:
        stub.add_subject("a", ORDER)
        reader = Reader(stub.url, lambda: now[0])
        await reader.load(ShownSubjects(["a"], "a"))
        book = reader.book
        page = SubjectVersion("a", 1)
        subject = book.subjects["a"]
        assert book.pages[page].text.startswith("{")
        now[0] = REFRESH_INTERVAL_S
        stub.responses = dict.fromkeys(stub.responses, 500)
        await reader.load(ShownSubjects(["a"], "a"))
        assert (book.subjects["a"], set(book.pages)) == (subject, {page})
        assert (book.names, book.error) == (("a",), "the registry returned HTTP 500")
        assert book.problems == {"a": "the registry returned HTTP 500"}


async def test_subject_details_are_requested_only_for_subjects_on_screen() -> None:
    with StubRegistry() as stub:
        for name in ("a", "b", "c"):
            stub.add_subject(name, ORDER, rule="FULL")
        reader = Reader(stub.url)
        await reader.load(ShownSubjects(["a", "b"]))
        assert sorted(stub.received) == [
            "/config", "/config/a", "/config/b", "/subjects", "/subjects/a/versions/latest",
            "/subjects/b/versions/latest",
        ]  # fmt: skip


async def test_details_of_a_schema_include_the_schemas_that_reference_it() -> None:
    with StatefulRegistry() as server:
        server.add("item", ORDER)
        server.add("cart", '"Order"', "AVRO", ("Order", "item", 1))
        reader = Reader(server.url)
        await reader.load(ShownSubjects(["item"], "item"))
        assert reader.book.pages[SubjectVersion("item", 1)].users == (SubjectVersion("cart", 1),)


async def test_referencing_schemas_are_looked_up_in_the_registry_context_of_the_subject() -> None:
    with StatefulRegistry() as server:
        server.add(":.eu:item", ORDER)
        server.add(":.eu:cart", '"Order"', "AVRO", ("Order", ":.eu:item", 1))
        server.add("other", '"int"')
        server.versions[-1].id = server.versions[-2].id
        reader = Reader(server.url)
        await reader.load(ShownSubjects([":.eu:item"], ":.eu:item"))
        assert reader.book.pages[SubjectVersion(":.eu:item", 1)].users == (SubjectVersion(":.eu:cart", 1),)


async def test_a_record_schema_id_resolves_to_its_subject_and_version() -> None:
    with StatefulRegistry(CONFLUENT_7) as server:
        met = (server.add("shop.Order", ORDER), "orders")
        reader = Reader(server.url)
        await reader.load(ShownSubjects(met=[met, (99, "orders")]))
        assert reader.book.places == {met: (SubjectVersion("shop.Order", 1),)}
        assert reader.book.problems == {(99, "orders"): "schema 99 is not in the registry"}


@pytest.mark.parametrize("subject", [":.eu:orders-value", ":.eu:orders-key"])
async def test_schema_id_used_in_two_contexts_resolves_to_the_subject_named_after_the_topic(
    subject: str,
) -> None:
    with StatefulRegistry(CONFLUENT_7) as server:
        ids = {server.add("carts-value", '"int"'), server.add(subject, ORDER)}
        assert ids == {1}
        reader = Reader(server.url)
        await reader.load(ShownSubjects(met=[(1, "orders"), (1, "carts")]))
        assert reader.book.places == {
            (1, "orders"): (SubjectVersion(subject, 1),),
            (1, "carts"): (SubjectVersion("carts-value", 1),),
        }


async def test_schema_id_resolves_to_its_subject_and_version_on_confluent_registry_5_4() -> None:
    with StatefulRegistry(CONFLUENT_5_4) as server:
        server.add("orders-value", '"int"')
        met = (server.add("orders-value", ORDER), "orders")
        reader = Reader(server.url)
        await reader.load(ShownSubjects(met=[met]))
        assert reader.book.places == {met: (SubjectVersion("orders-value", 2),)}


async def test_a_schema_guid_resolves_through_the_subjects_of_the_topic() -> None:
    guid = UUID("89791762-2336-4186-9674-299b90a802e2")
    with StatefulRegistry() as server:
        server.add("orders-value", ORDER)
        server.guids[str(guid)] = 1
        reader = Reader(server.url)
        await reader.load(ShownSubjects(met=[(guid, "orders")]))
        assert reader.book.places == {(guid, "orders"): (SubjectVersion("orders-value", 1),)}
