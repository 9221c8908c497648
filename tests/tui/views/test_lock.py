"""Changes to a production cluster are locked until its name is typed, and lock again automatically."""

import pytest

from ktui.adapters.changes.lock import WriteLock
from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_typing_the_cluster_name_makes_a_locked_console_writable_for_15_minutes() -> None:
    now = [0.0]
    lock = WriteLock(is_locked=True, monotonic=lambda: now[0])
    async with console(small(), environment="production", lock=lock) as ui:
        assert "locked" in ui.header
        await ui.press("3")
        assert "^d delete" not in ui.keys
        await ui.press("n", "ctrl+d")
        assert len(ui.app.screen_stack) == 1
        await ui.until(lambda: "Changes are locked. Press L to unlock them." in ui.text)
        await ui.press("L")
        await ui.until(lambda: "Type the cluster name" in ui.text)
        await ui.type("loca")
        await ui.press("enter")
        assert lock.is_locked
        await ui.type("l")
        await ui.press("enter")
        await ui.until(lambda: "UNLOCKED 15m" in ui.header)
        assert "^d delete" in ui.keys
        now[0] = 15 * 60.0
        ui.app.tick()
        await ui.until(lambda: "UNLOCKED" not in ui.header and "^d delete" not in ui.keys)
        assert "locked" in ui.header


async def test_lock_key_locks_an_unlocked_console_immediately() -> None:
    lock = WriteLock(is_locked=False)
    async with console(small(), lock=lock) as ui:
        await ui.press("3", "L")
        await ui.until(lambda: "locked" in ui.header)
        assert lock.is_locked
        await ui.press("colon")
        await ui.type("delete orders")
        await ui.press("enter")
        await ui.until(lambda: "Changes are locked. Press L to unlock them." in ui.text)


async def test_lock_messages_name_the_new_key_if_the_lock_shortcut_is_rebound() -> None:
    lock = WriteLock(is_locked=True)
    async with console(small(), lock=lock, keymap={"lock": "K"}) as ui:
        await ui.press("3", "n")
        await ui.until(lambda: "Changes are locked. Press K to unlock them." in ui.text)
        await ui.press("K")
        await ui.until(lambda: "Press K to lock them earlier" in " ".join(ui.text.replace("│", "").split()))


async def test_read_only_console_can_never_be_unlocked() -> None:
    lock = WriteLock(is_locked=True)
    async with console(small(), is_read_only=True, lock=lock) as ui:
        await ui.press("L")
        assert len(ui.app.screen_stack) == 1
        assert "read-only" in ui.header
        await ui.press("3", "ctrl+d")
        await ui.until(lambda: "This console is read-only." in ui.text)
        assert len(ui.app.screen_stack) == 1
        await ui.press("colon")
        await ui.type("lock")
        await ui.press("enter")
        await ui.until(lambda: "This console is read-only." in ui.text)


async def test_the_key_bar_and_the_help_offer_to_unlock_only_while_changes_are_locked() -> None:
    async with console(small(), size=(80, 24), lock=WriteLock(is_locked=False)) as ui:
        await ui.press("3")
        assert "unlock" not in ui.keys
        await ui.press("L")
        await ui.until(lambda: "L unlock" in ui.keys)
        await ui.press("question_mark")
        await ui.until(lambda: any(line.strip("│ ").split()[:2] == ["L", "unlock"] for line in ui.lines))


async def test_read_only_console_points_from_editing_configs_to_viewing_them() -> None:
    async with console(small(), is_read_only=True) as ui:
        await ui.press("2", "colon", *"config", "enter")
        await ui.until(lambda: ":describe" in ui.text)
        await ui.press("colon", *"describe", "enter")
        await ui.until(lambda: "[configs]" in ui.text)
