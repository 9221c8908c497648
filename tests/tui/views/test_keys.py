from pathlib import Path

import pytest

from ktui.tui.actions.commands import COMMANDS
from ktui.tui.views.keys import key_bar_entries
from tests.tui.builders import small
from tests.tui.harness import console

GLOBAL = {
    command.name for command in COMMANDS if not (command.is_local or command.needs_topic or command.in_replay)
}
TOPICS = GLOBAL | {
    "open", "filter", "sort", "reverse", "delete", "describe", "internal", "only-problems", "copy", "clone",
    "show-records",
}  # fmt: skip


def shown(
    offered: set[str],
    width: int,
    *,
    way_back: bool = False,
    keymap: dict[str, str] | None = None,
    first: dict[str, str] | None = None,
) -> str:
    entries = key_bar_entries(offered, keymap or {}, width, has_way_back=way_back, first=first or {})
    return "  ".join(" ".join(entry) for entry in entries)


def test_key_bar_lists_the_available_commands() -> None:
    assert shown(TOPICS, 80) == (
        "enter open  / filter  t tail  s sort  n new  ^d delete  : cmd  ? help  q quit"
    )
    assert shown(TOPICS, 80, way_back=True).endswith("q back")


def test_key_bar_omits_a_command_that_is_left_without_a_key_binding() -> None:
    offered = TOPICS | {"abort-transaction"}
    first = {"abort-transaction": "abort"}
    assert shown(offered, 80, first=first).startswith("H abort")
    assert "abort" not in shown(offered, 80, first=first, keymap={"abort-transaction": ""})


def test_key_bar_lists_screen_specific_commands_first() -> None:
    own = {"open": "partitions", "describe": "settings"}
    assert shown(TOPICS, 80, first=own).startswith("enter partitions  d settings  / filter")


def test_wider_key_bar_never_shows_fewer_keys() -> None:
    before: set[str] = set()
    for width in range(30, 260):
        now = set(shown(TOPICS, width).split("  "))
        assert before <= now
        before = now


@pytest.mark.parametrize("deletion", ["delete-group", "delete-acl"])
def test_key_bar_hides_topic_shortcuts_on_the_screens_for_groups_and_acls(deletion: str) -> None:
    line = shown(GLOBAL | {"open", "delete", deletion, "chart"}, 200)
    assert "n new" not in line
    assert "c chart" not in line
    assert "n new topic" in shown(GLOBAL, 200, first={"create": "new topic"})


@pytest.mark.parametrize("width", range(20, 200, 7))
def test_key_bar_fits_every_width_and_always_includes_help(width: int) -> None:
    line = shown(TOPICS, width)
    assert len(line) <= width
    assert "? help" in line


def test_key_bar_omits_unavailable_commands() -> None:
    locked = TOPICS - {"create", "clone", "delete"}
    assert "new" not in shown(locked, 200)
    assert "^d" not in shown(locked, 200)


def test_key_bar_shows_custom_keys() -> None:
    assert "f3 pause" in shown(GLOBAL, 80, keymap={"pause": "f3,x"})


@pytest.mark.slow
async def test_export_shortcut_saves_the_current_screen_as_text_and_as_svg(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with console(small(), size=(100, 30)) as ui:
        for key, name in (("1", "overview"), ("3", "topics")):
            await ui.press(key, "ctrl+e")
            await ui.until(lambda name=name: (tmp_path / f"ktui-{name}-20261123T140000Z.txt").exists())
            assert "payments" in (tmp_path / f"ktui-{name}-20261123T140000Z.txt").read_text()
            svg = (tmp_path / f"ktui-{name}-20261123T140000Z.svg").read_text()
            assert "payments" in svg
            assert "@font-face" not in svg
