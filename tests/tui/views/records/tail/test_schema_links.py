"""Navigation from a record to its writer schema, and from the schema to the topics that use it."""

from collections.abc import Iterator

import pytest

from tests.adapters.records.decoding.avro_samples import framed
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, tail_of

WIDE = (120, 40)


@pytest.fixture
def server() -> Iterator[StatefulRegistry]:
    with StatefulRegistry() as running:
        for kind in ("integer", "number"):
            running.add("orders-value", {"type": "object", "properties": {"id": {"type": kind}}}, "JSON")
        running.add("shop.Order", {"type": "object"}, "JSON")
        yield running


@pytest.mark.slow
async def test_schema_shortcut_opens_the_schema_version_that_a_record_was_written_with(
    tails: Tails, server: StatefulRegistry
) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await publish_tail(ui, tails.last, [record(17, value=framed(1, b'{"id":1}')), record(18)])
        await ui.press("up", "up")
        assert "v schema" in ui.keys
        await ui.press("v")
        await ui.until(lambda: "orders-value  version 1, schema 1" in ui.text)
        await ui.press("escape")
        await ui.until(lambda: "OFFSET" in ui.text)
        await ui.press("enter", "v")
        await ui.until(lambda: "orders-value  version 1, schema 1" in ui.text)


@pytest.mark.extended
async def test_schema_opened_from_a_record_shows_which_topic_the_record_came_from(
    tails: Tails, server: StatefulRegistry
) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await publish_tail(ui, tails.last, [record(17, value=framed(3, b'{"id":1}'))])
        await ui.press("v")
        await ui.until(lambda: "shop.Order  version 1, schema 3" in ui.text)
        assert ui.line_with(" shop.Order ").split()[-1] == "orders"
        assert "t tail topic" in ui.keys


@pytest.mark.extended
async def test_opening_a_records_schema_shows_an_error_if_the_registry_does_not_have_it(
    tails: Tails, server: StatefulRegistry
) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await publish_tail(ui, tails.last, [record(17, value=framed(9, b'{"id":1}'))])
        await ui.press("v")
        await ui.until(lambda: "Schema 9 was not found: schema 9 is not in the registry." in ui.text)


@pytest.mark.extended
async def test_record_without_a_schema_id_offers_no_schema_shortcut(
    tails: Tails, server: StatefulRegistry
) -> None:
    async with tail_of(tails, schema_registry=server.url, size=(200, 40)) as ui:
        await publish_tail(ui, tails.last, [record(17)])
        assert "v schema" not in ui.keys
        await ui.press("enter", "v")
        assert "This record has no schema ID." in ui.text


@pytest.mark.extended
@pytest.mark.parametrize(("width", "page_keys"), [(80, "t tail topic"), (100, "t tail topic  v schema")])
async def test_schema_shortcut_is_offered_where_it_fits_and_works_on_the_topic_page(
    server: StatefulRegistry, width: int, page_keys: str
) -> None:
    async with console(small(), size=(width, 24), schema_registry=server.url) as ui:
        await ui.press("3", "/", *"orders", "enter")
        await ui.until(lambda: "n new  ^d delete  v schema" in ui.keys)
        await ui.press("enter")
        await ui.until(lambda: page_keys in ui.keys)
        await ui.press("v")
        await ui.until(lambda: "orders-value" in ui.text)
