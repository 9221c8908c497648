"""Forms can express the same changes as the CLI."""

from pathlib import Path

import pytest
from textual import events

from ktui.adapters.client.connections.codec import ApiKey
from tests.tui.views.administration import Stage, on_topics, opened


@pytest.mark.extended
async def test_reassignment_form_accepts_explicit_replicas_for_a_partition(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    async with on_topics(stage) as ui:
        await opened(ui, "G", "M")
        await ui.press("right", "right", "tab")
        await ui.type("payments:4=3:1")
        await ui.press("ctrl+s")
        await ui.until(lambda: "payments-4   1,2,3 → 3,1" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Reassigned 1 partition." in ui.text)


@pytest.mark.slow
async def test_config_form_sends_several_configs_in_one_request(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    async with on_topics(stage) as ui:
        await opened(ui, "G", "e")
        await ui.type("retention.ms")
        await ui.press("tab", "left", "tab")
        await ui.type("5s")
        await ui.press("tab")
        ui.app.post_message(events.Paste("cleanup.policy=compact"))
        await ui.until(lambda: "policy=compact" in ui.text)
        await ui.press("ctrl+s")
        await ui.until(lambda: "→ compact" in ui.text and "→ 5s" in ui.text)
        await ui.type(ui.app.screen.expected)
        await ui.press("enter")
        await ui.until(lambda: "Changed " in ui.text)
        assert len(stage.sent(ApiKey.INCREMENTAL_ALTER_CONFIGS)) == 1
        assert stage.kafka.configs["payments"] == {"retention.ms": "5000", "cleanup.policy": "compact"}
