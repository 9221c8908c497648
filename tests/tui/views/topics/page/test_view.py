from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.polling.topic_producers import TopicProducers
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.views.messages import Navigate
from ktui.tui.views.topics.edit_config import EditConfigForm
from ktui.tui.views.topics.page import group_rows
from ktui.tui.views.topics.page.tabs import TABS
from tests.tui import group_builders
from tests.tui.builders import NOW, small, topic, without_broker_2
from tests.tui.harness import console
from tests.tui.views.read_stubs import stub_topic_details
from tests.tui.views.topics.page.summary_values import value


class Cluster:
    """A fake cluster that records which topics were queried."""

    pool = None

    def __init__(self) -> None:
        self.requested: list[str] = []
        self.faults: tuple[ReadFailure, ...] = ()


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    made = Cluster()

    async def fetch(pool: Any, topic: Topic, *, timeout_s: float) -> TopicDetails:
        made.requested.append(topic.name)
        configs = (
            value("retention.ms", "604800000", ConfigSource.TOPIC),
            value("cleanup.policy", "delete", ConfigSource.DEFAULT),
        )
        return TopicDetails({0: 5}, {0: 1_234}, None, configs, made.faults)

    async def producers(pool: Any, topic: Topic, brokers: Any, *, timeout_s: float) -> TopicProducers:
        return TopicProducers()

    stub_topic_details(monkeypatch, fetch)
    monkeypatch.setattr("ktui.tui.views.topics.page.tabs.producers.fetch_topic_producers", producers)
    return made


@pytest.mark.slow
async def test_topic_page_shows_a_summary_and_the_partition_offsets(cluster: Cluster) -> None:
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        assert ui.lines[2] == "orders  ID AAECAwQFBgcICQoLDA0ODw"
        assert ui.lines[3].startswith("6 partitions   RF 3   min ISR 2   size 12 GiB")
        await ui.until(lambda: "1,234" in ui.text)
        assert "[partitions]" in ui.text
        assert "create" not in ui.keys


@pytest.mark.slow
async def test_topic_details_are_polled_only_while_the_topic_page_is_open(cluster: Cluster) -> None:
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        await ui.until(lambda: cluster.requested == ["orders"])
        await ui.pass_time(1)
        assert cluster.requested == ["orders"]
        await ui.pass_time(5)
        await ui.until(lambda: cluster.requested == ["orders"] * 2)
        await ui.press("1")
        await ui.pass_time(60)
        assert cluster.requested == ["orders"] * 2


@pytest.mark.slow
async def test_topic_page_updates_its_summary_when_another_topic_is_opened() -> None:
    async with console(small()) as ui:
        await ui.press("3", "end", "enter", "escape", "home", "enter")
        assert ui.lines[2].startswith("audit.log")
        assert "size 120 MiB" in ui.lines[3]


@pytest.mark.slow
async def test_configuration_tab_lists_overrides_first_and_can_be_filtered(cluster: Cluster) -> None:
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        await ui.press("tab")
        await ui.until(lambda: "this topic" in ui.text)
        assert "[configuration]" in ui.text
        assert ui.line_with("retention.ms").split() == ["retention.ms", "7d", "604800000", "this", "topic"]
        assert ui.text.index("retention.ms ") < ui.text.index("cleanup.policy ")
        await ui.press("slash")
        await ui.type("clean")
        assert "retention.ms" not in ui.text
        await ui.press("escape", *["tab"] * (len(TABS) - 1))
        assert "[partitions]" in ui.text


@pytest.mark.slow
async def test_topic_page_shows_a_warning_if_reading_offsets_times_out(cluster: Cluster) -> None:
    cluster.faults = (ReadFailure("offsets", "orders, broker 2", "did not answer in 4 s", NOW),)
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        await ui.until(lambda: "▲ offsets, orders, broker 2: did not answer in 4 s" in ui.text)


@pytest.mark.slow
async def test_topic_page_reports_an_unknown_or_deleted_topic() -> None:
    async with console(small(), first_topic="nothing") as ui:
        assert "Topic nothing does not exist in this cluster." in ui.text
        assert "^d" not in ui.keys
    async with console(small(), first_topic="orders") as ui:
        await ui.publish(replace(small(), topics=small().topics.updated((), ["orders"])))
        assert "Topic orders does not exist in this cluster." in ui.text


@pytest.mark.slow
async def test_configuration_tab_reports_an_unknown_topic(cluster: Cluster) -> None:
    async with console(small(), first_topic="ordres", cluster=cluster) as ui:
        await ui.press("tab")
        assert "Topic ordres does not exist in this cluster." in ui.text


@pytest.mark.slow
async def test_topic_page_discards_the_old_offsets_when_the_topic_is_recreated(cluster: Cluster) -> None:
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        await ui.until(lambda: "1,234" in ui.text)
        ui.feed.cluster = None
        anew = topic("orders", 6, id=bytes(range(16, 32)))
        await ui.publish(replace(small(), revision=2, topics=small().topics.updated([anew])))
        assert "1,234" not in ui.text


@pytest.mark.slow
async def test_topic_page_flags_the_changed_partitions_after_a_broker_fails() -> None:
    async with console(small(), first_topic="orders") as ui:
        await ui.publish(without_broker_2(small()))
        assert "6 under min ISR" in ui.text
        assert sum(line[1:2] == "~" for line in ui.lines) == 6


@pytest.mark.slow
async def test_opening_another_topic_resets_the_page_to_the_partitions_tab() -> None:
    async with console(small(), first_topic="orders") as ui:
        await ui.press("tab", "colon")
        await ui.type("topic payments")
        await ui.press("enter")
        assert ui.lines[2].startswith("payments")
        assert "[partitions]" in ui.text
        await ui.press("escape")
        assert ui.lines[2].startswith("orders")


@pytest.mark.slow
async def test_tab_key_cycles_through_tabs_and_only_the_visible_tab_is_drawn(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    drawn: list[str] = []
    for tab in TABS:
        monkeypatch.setattr(tab, "draw", lambda self, topic: drawn.append(self.NAME))
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        for tab in (*TABS, TABS[0]):
            assert f"[{tab.NAME}]" in ui.text
            drawn.clear()
            await ui.pass_time(1)
            assert set(drawn) == {tab.NAME}
            await ui.press("tab")


@pytest.mark.slow
async def test_topic_page_can_open_directly_on_the_configuration_tab(cluster: Cluster) -> None:
    async with console(small(), first_topic="orders", cluster=cluster) as ui:
        await ui.app.show_place(Location(ScreenName.TOPIC, "payments", "configuration"))
        await ui.settle()
        assert ui.lines[2].startswith("payments")
        assert "[configuration]" in ui.text


@pytest.mark.slow
async def test_config_tab_explains_why_it_is_empty(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    async def fail(*_: Any, **__: Any) -> TopicDetails:
        raise NoResponseError("No broker is responding.")

    stub_topic_details(monkeypatch, fail)
    async with console(small(), cluster=cluster) as ui:
        await ui.press("3", "p", "enter", "tab")
        await ui.until(lambda: "The console is paused. Press p to resume." in ui.text)
        await ui.press("p")
        await ui.until(lambda: "No broker is responding." in ui.text)


@pytest.mark.slow
async def test_config_filter_selects_the_exact_name_rather_than_a_longer_match(monkeypatch):
    async def fetch(pool, topic, *, timeout_s):
        names = ("delete.retention.ms", "retention.ms")
        return TopicDetails(
            {}, {}, None, tuple(value(name, "1000", ConfigSource.DEFAULT) for name in names), ()
        )

    stub_topic_details(monkeypatch, fetch)
    async with console(small(), cluster=Cluster()) as ui:
        await ui.app.dispatch.go(Location(ScreenName.TOPIC, "orders", "configuration"))
        await ui.until(lambda: "retention.ms" in ui.text)
        await ui.press("slash", *"retention.ms", "enter")
        assert ui.app.pages.view.current_selection().setting == "retention.ms"
        assert ui.keys.startswith("e edit")
        await ui.app.push_screen(form := EditConfigForm([ConfigOwner.topic("orders")], {}, "retention.ms"))
        await ui.press("2", "d")
        assert (form.values()["key"], form.values()["value"]) == ("retention.ms", "2d")


def test_member_count_is_shown_as_loading_until_the_group_is_described() -> None:
    column = [spec.key for spec in group_rows.COLUMNS].index("members")

    def member_count(**details: object) -> str:
        return group_rows.row("billing", "orders", group_builders.view(details=details)).cells[column].text

    assert member_count() == "…"
    assert member_count(billing=replace(group_builders.BILLING, description=None)) == "…"
    assert member_count(billing=group_builders.BILLING) == "2"


@pytest.mark.slow
async def test_topic_created_during_a_pause_is_not_called_missing() -> None:
    async with console(small()) as ui:
        await ui.press("p")
        await ui.publish(replace(small(), topics=small().topics.updated([topic("fresh", 1)], ())))
        ui.app.post_message(Navigate(Location(ScreenName.TOPIC, "fresh")))
        await ui.until(lambda: "Press p to resume" in ui.text)
        assert "does not exist" not in ui.text
        await ui.press("p")
        await ui.until(lambda: ui.lines[2].startswith("fresh  ID "))
