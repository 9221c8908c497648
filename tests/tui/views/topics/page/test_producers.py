"""The producers tab of a topic's page."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.polling.topic_producers import TopicProducers
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from ktui.tui.actions.page_stack import Location, ScreenName
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.views.read_stubs import stub_topic_details
from tests.tui.views.topics.page.sample_producers import AT_MS, WRITER

pytestmark = pytest.mark.slow


def set_response(monkeypatch: pytest.MonkeyPatch, result: TopicProducers | AdapterError) -> None:
    async def fetch(*_: Any, **__: Any) -> TopicProducers:
        if isinstance(result, AdapterError):
            raise result
        return result

    async def details(*_: Any, **__: Any) -> TopicDetails:
        return TopicDetails()

    monkeypatch.setattr("ktui.tui.views.topics.page.tabs.producers.fetch_topic_producers", fetch)
    stub_topic_details(monkeypatch, details)


async def show(ui: Console) -> None:
    await ui.app.show_place(Location(ScreenName.TOPIC, "orders", "producers"))
    await ui.until(lambda: "[producers]" in ui.text and "Querying the partition leaders" not in ui.text)


async def test_open_transactions_are_shown_with_their_age_and_offset(monkeypatch: pytest.MonkeyPatch) -> None:
    set_response(monkeypatch, TopicProducers((WRITER,)))
    async with console(small(), cluster=SimpleNamespace(pool=None)) as ui:
        await show(ui)
        line = ui.line_with("payer")
        assert line.split()[:3] == ["7", "payer", "2"]
        assert "live 1m: p1 from 1,234" in line


@pytest.mark.parametrize(
    ("width", "text"),
    [
        (80, "live 1m: p123 from 1,234,567,890"),
        (120, "live for 1m on partition 123 from offset 1,234,567,890"),
    ],
)
async def test_ten_digit_offset_of_an_open_transaction_is_displayed_in_full(
    width: int, text: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    on = {123: ActiveProducer(7, 2, 0, AT_MS, 1_234_567_890)}
    set_response(monkeypatch, TopicProducers((replace(WRITER, on=on, verdicts={123: WRITER.verdicts[1]}),)))
    async with console(small(), size=(width, 24), cluster=SimpleNamespace(pool=None)) as ui:
        await show(ui)
        assert text in ui.line_with("payer")


async def test_hanging_transaction_shows_no_age_if_its_producer_has_started_a_newer_transaction(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    hanging = replace(WRITER, verdicts={1: TransactionVerdict(TransactionStatus.HANGING)})
    set_response(monkeypatch, TopicProducers((hanging,)))
    async with console(small(), cluster=SimpleNamespace(pool=None)) as ui:
        await show(ui)
        assert "hanging: p1 from 1,234" in ui.line_with("payer")


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (TopicProducers(), "No recent idempotent producers. Brokers do not track other producers."),
        (NotSupportedError("Brokers before Kafka 2.8 do not tell."), "Brokers before Kafka 2.8 do not tell."),
    ],
)
async def test_producers_tab_explains_why_it_is_empty(
    monkeypatch: pytest.MonkeyPatch, response: TopicProducers | AdapterError, message: str
) -> None:
    set_response(monkeypatch, response)
    async with console(small(), cluster=SimpleNamespace(pool=None)) as ui:
        await show(ui)
        assert message in ui.text
