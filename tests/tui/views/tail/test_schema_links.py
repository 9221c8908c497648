"""From a record to the schema that it was written by, and from there to other topics with such records."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.adapters.records.decoding.avro_samples import framed
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import give, tail_of

WIDE = (120, 40)


@pytest.fixture
def server() -> Iterator[StatefulRegistry]:
    with StatefulRegistry() as running:
        for kind in ("integer", "number"):
            running.add("orders-value", {"type": "object", "properties": {"id": {"type": kind}}}, "JSON")
        running.add("shop.Order", {"type": "object"}, "JSON")
        yield running


async def test_the_version_that_it_was_written_by(tails: Tails, server: StatefulRegistry) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await give(ui, tails.last, [record(17, value=framed(1, b'{"id":1}')), record(18)])
        await ui.press("up", "up")
        assert "v schema" in ui.keys
        await ui.press("v")
        await ui.until(lambda: "orders-value  version 1, schema 1" in ui.text)
        await ui.press("escape")
        await ui.until(lambda: "OFFSET" in ui.text)
        await ui.press("enter", "v")
        await ui.until(lambda: "orders-value  version 1, schema 1" in ui.text)


@pytest.mark.thorough
async def test_a_subject_of_another_name_leads_back_to_the_topic(
    tails: Tails, server: StatefulRegistry
) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await give(ui, tails.last, [record(17, value=framed(3, b'{"id":1}'))])
        await ui.press("v")
        await ui.until(lambda: "shop.Order  version 1, schema 3" in ui.text)
        assert ui.line_with(" shop.Order ").split()[-1] == "orders"
        assert "t records" in ui.keys


@pytest.mark.thorough
async def test_a_schema_that_is_nowhere(tails: Tails, server: StatefulRegistry) -> None:
    async with tail_of(tails, schema_registry=server.url, size=WIDE) as ui:
        await give(ui, tails.last, [record(17, value=framed(9, b'{"id":1}'))])
        await ui.press("v")
        await ui.until(lambda: "Schema 9 was not found: schema 9 is not in the registry." in ui.text)


@pytest.mark.thorough
async def test_records_without_a_schema_have_no_such_key(tails: Tails, server: StatefulRegistry) -> None:
    async with tail_of(tails, schema_registry=server.url, size=(200, 40)) as ui:
        await give(ui, tails.last, [record(17)])
        assert "v schema" not in ui.keys
        await ui.press("enter", "v")
        assert "This record has no schema ID." in ui.text


@pytest.mark.thorough
async def test_a_topic_leads_to_its_schema_in_eighty_columns(server: StatefulRegistry) -> None:
    async with console(small(), schema_registry=server.url) as ui:
        await ui.press("3", "/", *"orders", "enter")
        await ui.until(lambda: "n new  ^d delete  v schema" in ui.keys)
        await ui.press("enter")
        await ui.until(lambda: "t tail  v schema" in ui.keys)
        await ui.press("v")
        await ui.until(lambda: "orders-value" in ui.text)
