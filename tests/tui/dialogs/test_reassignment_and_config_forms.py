"""The reassignment and config forms accept everything that the CLI accepts."""

from pathlib import Path
from typing import Any

import pytest
from textual import events

from ktui.adapters.changes.operations.reassign import ReassignOperation
from ktui.adapters.changes.reassignments.request import DRAIN_BROKER_LABEL
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.parsing.fields import FieldTimeContext
from ktui.tui.cli.changes.change_command import parse_field_values
from ktui.tui.dialogs.change_form import ChangeForm, parse_form
from ktui.tui.views.topics import changes
from ktui.tui.views.topics.edit_config import RESET, SET, SEVERAL, EditConfigForm
from tests.tui.views.administration import Stage, on_topics, opened

MOVE = ReassignOperation()
NOW = FieldTimeContext(lambda: 0)


def move_faults(how: str, value: str, topics: str) -> dict[str, str]:
    form = ChangeForm(MOVE, "", {}, NOW, ClusterSnapshot())
    return dict(
        form.faults({"how": how, "how broker": value, "how replication factor": value, "topics": topics})
    )


@pytest.mark.parametrize("signs", [",", " ,, ", ";"])
def test_topics_field_is_invalid_if_it_contains_only_separators(signs: str) -> None:
    assert move_faults(DRAIN_BROKER_LABEL, "1", " ") == {}
    assert move_faults(DRAIN_BROKER_LABEL, "1", signs) == {"topics": "enter at least one name"}


def test_replication_factor_change_is_rejected_if_no_topic_is_given() -> None:
    assert "specify at least one topic" in move_faults("change replication factor", "2", "")[""]


def test_the_cli_and_the_form_build_the_same_reassignment() -> None:
    moves = ("orders:0=1:2", "clicks:3=2:3")
    given = {
        "factor": None,
        "from_broker": None,
        "file": None,
        "moves": moves,
        "topics": ("orders", "clicks"),
    }
    typed = {
        "how": "assign manually",
        "how assignments": " ".join(moves),
        "topics": "orders; clicks",
        "throttle": "20M",
    }
    change = MOVE.build_change(parse_form(MOVE, typed, NOW))
    assert change == MOVE.build_change(parse_field_values(MOVE, {**given, "throttle": "20M"}))
    assert change.wanted.explicit_moves(pytest.fail) == {("orders", 0): (1, 2), ("clicks", 3): (2, 3)}


@pytest.mark.parametrize(
    ("more", "fault"), [("retention.ms=6", "already specified above"), ("segment.ms", "NAME=VALUE")]
)
def test_config_form_rejects_a_duplicate_or_malformed_additional_config(more: str, fault: str) -> None:
    form = EditConfigForm((ConfigOwner.topic("payments"),), {}, None)
    assert (
        fault
        in form.validation_errors({"key": "retention.ms", "what": SEVERAL, "value": "5", "sets": more})[
            "sets"
        ]
    )


def test_config_form_requires_the_value_field_to_be_empty_when_resetting_a_config() -> None:
    form = EditConfigForm((ConfigOwner.topic("payments"),), {}, None)
    assert "value" in form.validation_errors({"key": "retention.ms", "what": RESET, "value": "5"})
    assert form.validation_errors({"key": "retention.ms", "what": RESET, "value": ""}) == {}
    assert form.validation_errors({"key": "retention.ms", "what": SET, "value": "5"}) == {}


@pytest.mark.slow
async def test_config_form_completes_a_partial_config_name_even_if_configs_load_late(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def too_late(*_: Any) -> dict[str, Any]:
        return {}

    monkeypatch.setattr(changes, "_fetch_configs", too_late)
    async with on_topics(Stage(tmp_path)) as ui:
        await opened(ui, "G", "e")
        ui.app.post_message(events.Paste("retention"))
        await ui.until(lambda: "> retention" in ui.text)
        await ui.press("tab", "tab", "5", "d", "ctrl+s")
        await ui.until(lambda: "retention.ms   1s (topic) → 5d" in ui.text)


@pytest.mark.slow
async def test_config_form_says_that_nothing_would_change_but_can_correct_a_stale_read(
    tmp_path: Path,
) -> None:
    stage = Stage(tmp_path)
    async with on_topics(stage) as ui:
        await opened(ui, "G", "e")
        ui.app.post_message(events.Paste("retention.ms"))
        await ui.until(lambda: "> retention.ms" in ui.text)
        await ui.press("tab", "tab", "1", "s", "ctrl+s")
        await ui.until(lambda: "Nothing to change: the requested values are already in effect" in ui.text)
        assert "to confirm" not in ui.text
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: len(stage.sent(ApiKey.INCREMENTAL_ALTER_CONFIGS)) == 1)
