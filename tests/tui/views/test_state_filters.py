"""The suggestions for `is:`, and the search for non-preferred leaders."""

import pytest

from ktui.tui.lists.state_names import state_completions
from ktui.tui.subject import Kind
from tests.tui.builders import kraft, partition, small, topic
from tests.tui.harness import console

DISPLACED = kraft(
    [topic("orders", [partition(0, (1, 2, 3)), partition(1, (2, 3, 1), leader=3)]), topic("payments")]
)


@pytest.mark.parametrize(
    ("text", "kind", "expected"),
    [
        ("pay is:UN", Kind.TOPIC, ["pay is:under-min-isr", "pay is:under-replicated"]),
        ("!is:down,f", Kind.BROKER, ["!is:down,fenced"]),
        ("is:stu", Kind.GROUP, ["is:stuck"]),
        ("redis:", Kind.TOPIC, []),
        ("is:ok ", Kind.TOPIC, []),
    ],
)
def test_only_a_state_at_the_end_is_completed(text: str, kind: Kind, expected: list[str]) -> None:
    assert [completed for _, completed in state_completions(text, kind)] == expected


@pytest.mark.slow
async def test_filter_suggests_states_and_tab_cycles_through_them() -> None:
    async with console(small(), size=(80, 24)) as ui:
        await ui.press("4", "slash")
        await ui.type("is:")
        assert {"problem", "offline", "under-replicated", "non-preferred"} <= set(ui.keys.split())
        await ui.type("u")
        for expected in ("is:under-min-isr", "is:under-replicated", "is:under-min-isr"):
            await ui.press("tab")
            assert ui.app.pages.view.filter_text == expected
        await ui.press("space")
        assert "apply" in ui.keys


@pytest.mark.slow
@pytest.mark.parametrize(
    ("screen", "text", "expected"),
    [
        ("4", "is:non-preferred", [("orders", 1)]),
        ("4", "is:not-preferred", [("orders", 1)]),
        ("4", "orders !is:non-preferred", [("orders", 0)]),
        ("3", "is:non-preferred", ["orders"]),
    ],
)
async def test_non_preferred_leaders_can_be_listed(screen: str, text: str, expected: list[object]) -> None:
    async with console(DISPLACED) as ui:
        await ui.press(screen)
        await ui.command(f"filter {text}")
        model = ui.app.pages.view.table.model
        assert [model.row(index).key for index in range(model.count)] == expected


@pytest.mark.slow
async def test_partitions_point_to_non_preferred_leaders_only_while_there_are_some() -> None:
    async with console(DISPLACED, size=(80, 24)) as ui:
        await ui.press("4")
        assert "/is:non-preferred lists 1 leader" in ui.lines[2]
        await ui.press("z")
        await ui.until(lambda: "1 non-preferred leader" in ui.text)
        await ui.publish(small())
        await ui.until(lambda: "preferred" not in ui.text)
