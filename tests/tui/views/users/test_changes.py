"""Creating, updating and deleting SCRAM users from the console, on a simulated cluster."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.acls.model import ScramUser
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.views.users import view as users_view
from tests.adapters.changes.scenarios import with_users
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import NEW
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow


class Stage:
    def __init__(self, directory: Path) -> None:
        kafka = SimulatedCluster()
        self.kafka: SimulatedCluster = with_users(kafka)
        paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
        operator = ChangeExecutor(
            kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01)
        )
        self.cluster = SimpleNamespace(operator=operator, pool=SilentPool())

    def listed(self) -> tuple[ScramUser, ...]:
        return tuple(
            ScramUser(name, {text: count for text, (count, _) in known.items()})
            for name, known in self.kafka.users.items()
        )


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    made = Stage(tmp_path)

    async def fetch(pool: Any) -> tuple[ScramUser, ...]:
        return made.listed()

    monkeypatch.setattr(users_view, "fetch_users", fetch)
    return made


async def go(ui: Console, words: str) -> None:
    await ui.press("colon")
    await ui.type(words)
    await ui.press("enter")


async def opened(ui: Console, *keys: str) -> None:
    await ui.press(*keys)
    await ui.until(lambda: "╭" in ui.text)


async def test_scram_user_is_created_once_both_password_entries_match(stage: Stage) -> None:
    stage.kafka.users = {}
    async with console(small(), cluster=stage.cluster, size=(100, 34)) as ui:
        await go(ui, "users")
        await ui.until(lambda: "There are no users with SCRAM credentials." in ui.text)
        assert "a new user" in ui.keys
        await opened(ui, "a")
        await ui.type("bob")
        await ui.press("enter")
        await ui.type(NEW)
        await ui.press("enter")
        await ui.until(lambda: "the two entries do not match" in ui.text)
        await ui.type("new passwort")
        await ui.press("enter")
        assert "the two entries do not match" in ui.text
        await ui.press("backspace")
        await ui.type("d")
        assert NEW not in ui.text
        await ui.press("enter")
        await ui.until(lambda: "SCRAM-SHA-512   new, 4,096 iterations" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Created user bob." in ui.text)
        assert stage.kafka.users == {"bob": {"SCRAM-SHA-512": (4096, NEW)}}


async def test_users_screen_can_change_a_scram_password_and_delete_the_user(stage: Stage) -> None:
    async with console(small(), cluster=stage.cluster, size=(100, 34)) as ui:
        await go(ui, "users")
        await ui.until(lambda: "SCRAM-SHA-256 (8,192)" in ui.text)
        await opened(ui, "e")
        assert "Set SCRAM credentials: ann" in ui.text
        assert "Mechanism" not in ui.text.partition("╭")[2]
        await ui.type(NEW)
        await ui.press("tab")
        await ui.type(NEW)
        await ui.press("enter")
        await ui.until(lambda: "password replaced, 8,192 iterations (unchanged)" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Set the password of ann." in ui.text)
        assert stage.kafka.users == {"ann": {"SCRAM-SHA-256": (8192, NEW)}}
        await opened(ui, "ctrl+d")
        await ui.until(lambda: "8,192 iterations   → deleted" in ui.text)
        await ui.type("ann")
        await ui.press("enter")
        await ui.until(lambda: "Deleted user ann." in ui.text)
        assert stage.kafka.users == {}


async def test_deleting_a_user_from_the_command_bar_shows_which_credentials_will_be_removed(
    stage: Stage,
) -> None:
    async with console(small(), cluster=stage.cluster, size=(100, 34)) as ui:
        await go(ui, "delete-user ann")
        await ui.until(lambda: "8,192 iterations   → deleted" in ui.text)


async def test_read_only_console_offers_no_user_changes(stage: Stage) -> None:
    async with console(small(), cluster=stage.cluster, is_read_only=True) as ui:
        await go(ui, "users")
        await ui.until(lambda: "SCRAM-SHA-256 (8,192)" in ui.text)
        assert "new user" not in ui.keys
        await ui.press("a", "e", "ctrl+d")
        assert "╭" not in ui.text
