"""The keys tab of a topic's page."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, AuthorizationError, FailureKind
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.key_stats import sampler
from ktui.adapters.records.key_stats.model import KeyStats
from ktui.tui.actions.page_stack import Location, ScreenName
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.builders import small, without_broker_2
from tests.tui.harness import Console, console
from tests.tui.views.read_stubs import stub_topic_details
from tests.tui.views.topics.page.sample_key_stats import STATS, shares

pytestmark = pytest.mark.slow

KEYS_TAB: Final = Location(ScreenName.TOPIC, "orders", "keys")


class Sampler:
    """A stand-in for `sample_keys` that counts its calls, and waits halfway while `may_finish` is clear."""

    def __init__(self) -> None:
        self.result: KeyStats | AdapterError = STATS
        self.calls = self.running = 0
        self.may_finish = asyncio.Event()
        self.may_finish.set()

    async def __call__(self, *_: object, progress: sampler.Progress) -> KeyStats:
        self.calls += 1
        progress(1, 2)
        self.running += 1
        try:
            await self.may_finish.wait()
        finally:
            self.running -= 1
        if isinstance(self.result, AdapterError):
            raise self.result
        return self.result


@pytest.fixture
def samples(monkeypatch: pytest.MonkeyPatch) -> Sampler:
    async def details(*_: object, **__: object) -> TopicDetails:
        return TopicDetails()

    stub_topic_details(monkeypatch, details)
    monkeypatch.setattr("ktui.tui.views.topics.page.tabs.keys.sample_keys", stub := Sampler())
    return stub


def keys_console(**settings: Any) -> Any:
    return console(small(), cluster=SimpleNamespace(pool=None), **settings)


async def show(ui: Console, text: str) -> None:
    await ui.app.show_place(KEYS_TAB)
    await ui.until(lambda: text in ui.text)


def exported_texts(directory: Path) -> list[str]:
    return [path.read_text() for path in directory.glob("ktui-*")]


def visited(ui: Console, monkeypatch: pytest.MonkeyPatch) -> list[Location]:
    """Record the locations that the console is asked to open, instead of opening them."""
    locations: list[Location] = []

    async def go(location: Location, **_: object) -> None:
        locations.append(location)

    monkeypatch.setattr(ui.app.dispatch, "go", go)
    return locations


async def test_record_keys_are_sampled_only_when_the_keys_tab_is_opened_or_refreshed(
    samples: Sampler,
) -> None:
    samples.may_finish.clear()
    async with keys_console() as ui:
        await ui.command("topic orders")
        await ui.pass_time(1)
        assert samples.calls == 0
        await ui.command("hot-keys")
        await ui.until(lambda: samples.calls == 1)
        await ui.pass_time(1)
        assert "Sampling records: 50%" in ui.text
        samples.may_finish.set()
        await ui.until(lambda: "customer-1" in ui.text)
        assert ui.line_with("customer-1").split() == ["60.0%", "600", "3", "customer-1"]
        for part in (
            "[keys]",
            "4.0 times the mean (partition 3)",
            "1,000 records",
            "max.message.bytes",
            "<empty>",
        ):
            assert part in ui.text
        await ui.pass_time(3_600)
        assert (samples.calls, "Taken 1h ago" in " ".join(ui.text.split())) == (1, True)
        await ui.press("r")
        await ui.pass_time(1)
        await ui.until(lambda: samples.calls == 2)
        await ui.press("tab")
        assert "times the mean" not in ui.text


@pytest.mark.parametrize(
    "elsewhere",
    [replace(KEYS_TAB, aspect="groups"), Location(ScreenName.TOPIC, "payments"), Location("brokers")],
    ids=["tab", "topic", "screen"],
)
async def test_leaving_the_keys_tab_cancels_sampling_and_returning_restarts_it(
    elsewhere: Location, samples: Sampler
) -> None:
    samples.may_finish.clear()
    async with keys_console() as ui:
        await ui.app.show_place(KEYS_TAB)
        await ui.until(lambda: samples.running == 1)
        await ui.app.show_place(elsewhere)
        await ui.until(lambda: samples.running == 0)
        await ui.pass_time(5)
        assert samples.calls == 1
        samples.may_finish.set()
        await show(ui, "customer-1")
        assert samples.calls == 2


async def test_keys_tab_shows_its_previous_sample_when_the_user_returns(
    samples: Sampler,
) -> None:
    async with keys_console() as ui:
        await show(ui, "customer-1")
        await ui.press("tab")
        await show(ui, "customer-1")
        assert samples.calls == 1
        samples.may_finish.clear()
        await ui.press("r")
        await ui.pass_time(1)
        await ui.until(lambda: samples.running == 1)
        await ui.press("tab")
        await ui.until(lambda: samples.running == 0)
        await show(ui, "customer-1")
        await ui.until(lambda: (samples.calls, samples.running) == (3, 1))
        samples.may_finish.set()


async def test_key_sampling_is_not_retried_automatically_if_reading_the_topic_is_denied(
    samples: Sampler,
) -> None:
    samples.result = AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs Read on topic orders")
    async with keys_console() as ui:
        await show(ui, "Cannot sample: needs Read on topic orders. Press r to retry.")
        await ui.pass_time(3_600)
        assert samples.calls == 1


async def test_keys_tab_names_the_partitions_that_could_not_be_sampled(samples: Sampler) -> None:
    samples.result = replace(
        STATS,
        partitions_read=4,
        unread={index: FailureReason(f"orders-{index} has no leader") for index in (1, 5)},
    )
    async with keys_console() as ui:
        await show(ui, "no leader")
        assert "partitions 1, 5: no leader" in ui.text
        assert "4 of 6" in ui.text


async def test_enter_on_a_sampled_key_tails_the_topic_filtered_to_that_exact_key(
    samples: Sampler, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = (b"customer-1", b"", b"null", b'a "b" or c', b"\x1b[2J\xff", (42).to_bytes(8))
    samples.result = replace(STATS, keys=shares(*keys))
    async with keys_console(size=(80, 30)) as ui:
        await show(ui, "0x1b5b324aff")
        locations = visited(ui, monkeypatch)
        await ui.press(*["enter", "down"] * len(keys))
        assert {(one.screen, one.subject) for one in locations} == {(ScreenName.TAIL, "orders")}
        assert tuple(parse_filter(str(one.aspect), 0).exact_key for one in locations) == keys


async def test_masked_field_appears_nowhere_in_the_keys_tab(
    samples: Sampler, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    samples.result = replace(STATS, keys=shares(b'{"shop":"berlin","card":"secret-1"}', b"secret-2"))
    async with keys_console(mask_rules=(MaskRule("orders", ".card", RecordPart.KEY),)) as ui:
        await show(ui, "berlin")
        shown = [ui.text, str(ui.app.pages.view.clipboard_text())]
        for file_format in ("csv", "json"):
            await ui.command(f"export {file_format}")
        await ui.until(lambda: len(exported_texts(tmp_path)) == 2)
        await ui.until(lambda: all(one.is_finished for one in ui.app.workers if one.group == "export"))
        shown += exported_texts(tmp_path)
        assert all("berlin" in text and "secret" not in text for text in shown)
        locations = visited(ui, monkeypatch)
        await ui.press("enter")
        assert locations == [Location(ScreenName.TAIL, "orders", "partition=3")]
        await ui.command("filter secret")
        await ui.until(lambda: not ui.app.pages.view.table.listed_rows.count)


async def test_sampled_keys_are_decoded_once_their_schema_has_loaded(samples: Sampler) -> None:
    samples.result = replace(STATS, keys=shares(b"\0\0\0\0\x07\x54"))
    with StubRegistry() as registry:
        registry.add(7, {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "long"}]})
        async with keys_console(schema_registry=registry.url) as ui:
            await show(ui, '{"id":42}')


async def test_keys_tab_in_a_replay_says_that_keys_are_not_recorded(
    samples: Sampler, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with keys_console() as ui:
        await ui.app.show_place(Location(ScreenName.TOPIC, "orders"))
        view = ui.app.pages.view
        state = ui.app.state
        with monkeypatch.context() as patch:
            patch.setattr(state, "player", object())
            view._tabs["keys"].draw(state.snapshot.topics.get("orders"))
        await ui.settle()
        assert (view.tables["keys"].empty_text, samples.calls) == ("Keys are not recorded.", 0)


async def test_partition_details_show_the_most_frequent_key_after_keys_are_sampled(
    samples: Sampler, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with keys_console(first_screen="topics", first_topic="orders") as ui:
        await ui.press("j", "j", "j")
        await ui.until(lambda: "─ orders-3" in ui.text)
        assert "1 (a) leader   2 (b) in sync" in ui.line_with("Replicas")
        assert samples.calls == 0
        await ui.press("shift+tab")
        await ui.until(lambda: "[keys]" in ui.text and "guest" in ui.text)
        assert "─ orders-3" not in ui.text
        await ui.press("tab")
        await ui.until(lambda: "customer-1, 60" in ui.text)
        await ui.publish(without_broker_2(small()))
        await ui.until(lambda: "2 (b) ✕ down" in ui.text)
        locations = visited(ui, monkeypatch)
        await ui.press("enter")
        assert locations == [Location(ScreenName.TAIL, "orders", "partition=3")]


async def test_masked_keys_are_not_sampled_for_a_web_visitor(samples: Sampler) -> None:
    async with keys_console(mask_rules=(MaskRule("orders", part=RecordPart.KEY),), is_for_visitor=True) as ui:
        await show(ui, "keys of orders are masked")
        assert samples.calls == 0


async def test_keys_tab_shows_an_unsupported_read_as_a_note(samples: Sampler) -> None:
    unread = {1: FailureReason("no Fetch", FailureKind.UNSUPPORTED)}
    samples.result = replace(STATS, partitions_read=5, unread=unread)
    async with keys_console() as ui:
        await show(ui, "This server does not report: records")
        assert "no Fetch" not in ui.text
