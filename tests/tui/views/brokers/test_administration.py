"""Changing brokers from the console, on a simulated cluster."""

from pathlib import Path

import pytest

from tests.tui.harness import console
from tests.tui.views.administration import SNAPSHOT, Stage, opened

pytestmark = pytest.mark.slow


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    return Stage(tmp_path)


async def test_dynamic_broker_config_can_be_reverted_to_its_inherited_value(stage: Stage) -> None:
    stage.kafka.broker_configs["1"] = {"log.retention.ms": "7"}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("2", "d")
        await ui.until(lambda: "Broker 1 configs" in ui.text and "this broker" in ui.text)
        assert "***" in ui.line_with("sasl.password")
        assert "restart" in ui.line_with("node.id")
        await opened(ui, "e")
        assert "> 7" in ui.text
        await ui.press("shift+tab", "right", "ctrl+s")
        await ui.until(lambda: "log.retention.ms   7 (broker) → 7d (default)" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Changed broker 1" in ui.text)
        assert stage.kafka.broker_configs["1"] == {}
        await ui.pass_time(1.0)
        await ui.until(lambda: "this broker" not in ui.text)
        stage.kafka.broker_configs["1"] = {"log.retention.ms": "9"}
        await ui.press("r")
        await ui.pass_time(1.0)
        await ui.until(lambda: "this broker" in ui.text)


async def test_edit_shortcut_on_a_broker_page_opens_that_brokers_config_form(stage: Stage) -> None:
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("2", "enter")
        await opened(ui, "e")
        assert "broker 1" in ui.text


async def test_broker_config_form_can_set_the_cluster_wide_default(stage: Stage) -> None:
    stage.kafka.broker_configs["1"] = {"log.retention.ms": "7"}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("2", "d")
        await ui.until(lambda: "this broker" in ui.text)
        await opened(ui, "e")
        await ui.press("backspace")
        await ui.type("9")
        await ui.press("tab", "right")
        assert "all brokers" in ui.text
        await ui.press("ctrl+s")
        await ui.until(lambda: "log.retention.ms   no cluster-wide default → 9" in ui.text)
        await ui.type("all brokers")
        await ui.press("enter")
        await ui.until(lambda: "Changed all brokers: log.retention.ms=9." in ui.text)
        assert stage.kafka.broker_configs == {"": {"log.retention.ms": "9"}, "1": {"log.retention.ms": "7"}}


async def test_config_screen_drops_the_previous_brokers_values_when_another_broker_is_opened(
    stage: Stage,
) -> None:
    stage.kafka.broker_configs["1"] = {"log.retention.ms": "7"}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("2", "d")
        await ui.until(lambda: "this broker" in ui.text)
        await ui.press("escape", "j", "d")
        assert "Broker 2 configs" in ui.text
        assert "this broker" not in ui.text
        await ui.pass_time(1.0)
        await ui.until(lambda: "0 set dynamically" in ui.text)


async def test_dead_broker_is_unregistered_after_its_id_is_typed(stage: Stage) -> None:
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("colon")
        await ui.type("unregister 9")
        await opened(ui, "enter")
        await ui.until(lambda: "It will register again" in ui.text)
        assert "Unregister (locked" in ui.text, "by the word that opened it"
        await ui.type("9")
        await ui.press("enter")
        await ui.until(lambda: "Unregistered broker 9." in ui.text)
        assert 9 not in stage.kafka.fenced
