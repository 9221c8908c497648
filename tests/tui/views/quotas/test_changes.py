"""Creating, changing and deleting quotas from the console, on a simulated cluster."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.acls.model import Quota
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.views.quotas import view as quotas_view
from tests.adapters.changes.scenarios import ALICE, listed_quotas, with_quotas
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch) -> SimulatedCluster:
    kafka = with_quotas(SimulatedCluster())

    async def fetch(pool: Any) -> tuple[Quota, ...]:
        return listed_quotas(kafka)

    monkeypatch.setattr(quotas_view, "fetch_quotas", fetch)
    return kafka


@asynccontextmanager
async def on_quotas(kafka: SimulatedCluster, directory: Path, **settings: Any) -> AsyncIterator[Console]:
    paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
    operator = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01))
    cluster = SimpleNamespace(operator=operator, pool=SilentPool())
    async with console(small(), cluster=cluster, **settings) as ui:
        await ui.press("colon")
        await ui.type("quotas")
        await ui.press("enter")
        await ui.until(lambda: "user alice" in ui.text or "There are no quotas." in ui.text)
        yield ui


async def opened(ui: Console, key: str) -> None:
    await ui.press(key)
    await ui.until(lambda: "╭" in ui.text)


@pytest.mark.extended
async def test_quota_can_be_created_when_the_cluster_has_no_quotas_yet(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    kafka.quotas.clear()
    async with on_quotas(kafka, tmp_path) as ui:
        assert "a new" in ui.keys
        assert "e edit" not in ui.keys
        await opened(ui, "a")
        assert "Name " not in ui.text
        await ui.press("ctrl+s")
        assert "Specify a user, a client ID" in ui.text
        await ui.press("right", "tab")
        await ui.type("bob")
        await ui.press("tab", "tab", "tab")
        await ui.type("20M")
        await ui.press("ctrl+s")
        await ui.until(lambda: "producer rate   none → 20 MB/s" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Set quotas for user bob: producer rate 20 MB/s." in ui.text)
    assert kafka.quotas == {(("user", "bob"),): {"producer_byte_rate": 20e6}}


@pytest.mark.extended
async def test_quota_form_offers_only_the_connection_rate_if_the_entity_is_an_ip(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_quotas(kafka, tmp_path) as ui:
        await opened(ui, "a")
        assert "Producer rate" in ui.text
        assert "Connection rate" not in ui.text
        await ui.press("down", "down", "right", "right", "tab")
        await ui.until(lambda: "Connection rate" in ui.text and "Producer rate" not in ui.text)
        await ui.type("50")
        await ui.press("ctrl+s")
        await ui.until(lambda: "connection rate   none → 50/s" in ui.text)
        assert "ip (default)" in ui.text


async def test_quota_form_is_prefilled_with_the_selected_entitys_quotas(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_quotas(kafka, tmp_path) as ui:
        await opened(ui, "e")
        assert "Set quotas: user alice" in ui.text
        assert "5M" in ui.line_with("Producer rate")
        assert "Client ID" not in ui.text
        await ui.press("end", "backspace", "backspace", "tab")
        await ui.type("1M")
        await ui.press("ctrl+s")
        await ui.until(lambda: "producer rate   5 MB/s → none" in ui.text)
        assert "consumer rate   none → 1 MB/s" in ui.text
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Set quotas for user alice" in ui.text)
    assert kafka.quotas == {ALICE: {"consumer_byte_rate": 1e6}}


@pytest.mark.extended
async def test_untouched_quota_fields_do_not_overwrite_a_concurrent_change(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_quotas(kafka, tmp_path) as ui:
        await opened(ui, "e")
        kafka.quotas[ALICE] = {"producer_byte_rate": 1e6}
        await ui.press("ctrl+s")
        assert "Specify at least one quota to set." in ui.text
        await ui.press("tab")
        await ui.type("2M")
        await ui.press("ctrl+s")
        await ui.until(lambda: "consumer rate   none → 2 MB/s" in ui.text)
        assert "producer rate" not in ui.text
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Set quotas for user alice" in ui.text)
    assert kafka.quotas == {ALICE: {"producer_byte_rate": 1e6, "consumer_byte_rate": 2e6}}


async def test_quotas_of_a_user_are_deleted_after_the_user_name_is_confirmed(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_quotas(kafka, tmp_path) as ui:
        await opened(ui, "ctrl+d")
        await ui.until(lambda: "producer rate   5 MB/s → none" in ui.text)
        await ui.type("alice")
        await ui.press("enter")
        await ui.until(lambda: "Deleted quotas for user alice: producer rate." in ui.text)
    assert kafka.quotas == {}


async def test_quota_of_an_unsupported_entity_type_cannot_be_changed(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    """Naming only the user would change a different quota."""
    kafka.quotas = {(("user", "alice"), ("cell", "7")): {"producer_byte_rate": 5e6}}
    async with on_quotas(kafka, tmp_path) as ui:
        assert "a new" in ui.keys
        await ui.press("ctrl+d", "e")
        assert "╭" not in ui.text


async def test_read_only_console_offers_no_quota_changes(kafka: SimulatedCluster, tmp_path: Path) -> None:
    async with on_quotas(kafka, tmp_path, is_read_only=True) as ui:
        assert "a new" not in ui.keys
        await ui.press("a", "e", "ctrl+d")
        assert "╭" not in ui.text


async def test_delete_scram_user_form_opens_empty_even_if_a_users_quota_is_selected(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with on_quotas(kafka, tmp_path) as ui:
        await ui.press("colon")
        await ui.type("delete-user")
        await ui.press("enter")
        await ui.until(lambda: "Delete a SCRAM user" in ui.text)
        assert ui.line_with("User *").rstrip(" │").endswith(">"), "asked for"


async def test_bulk_quota_edit_sets_the_rate_on_each_marked_entity_and_keeps_its_other_quotas(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    others = ((("client-id", "alice"),), (("user", None),))
    kafka.quotas |= {entity: {"consumer_byte_rate": 1e6} for entity in others}
    before = {entity: dict(limits) for entity, limits in kafka.quotas.items()}
    async with on_quotas(kafka, tmp_path, size=(100, 50)) as ui:
        await ui.press("asterisk")
        await opened(ui, "e")
        await ui.type("7M")
        await ui.press("ctrl+s")
        await ui.until(lambda: "To undo" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: ui.app.state.changes_done == 1 and not ui.app.has_dialog)
        assert kafka.quotas == {
            entity: limits | {"producer_byte_rate": 7e6} for entity, limits in before.items()
        }
        await ui.command("filter alice")
        await ui.press("asterisk", "ctrl+d")
        await ui.until(lambda: "To undo" in ui.text)
        await ui.type("delete 2 quotas")
        await ui.press("enter")
        await ui.until(lambda: ui.app.state.changes_done == 2)
        assert list(kafka.quotas) == [(("user", None),)]
