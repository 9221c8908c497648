"""Long names and blocked groups outside the console's tables."""

from types import SimpleNamespace

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.clusters.rows import _groups_cell
from ktui.tui.connect.app import ConnectApp
from ktui.tui.connect.choices import ChoiceLine, UseProfile
from tests.support.naming import dotted
from tests.tui import group_builders as groups
from tests.tui.builders import kraft, partition, topic, without_broker_2
from tests.tui.connect.connect_helpers import lines
from tests.tui.harness import SMALL, console
from tests.tui.views.filled_console import filled_console

pytestmark = pytest.mark.slow


async def test_the_chooser_shows_whole_profile_names(tmp_path):
    names = [f"commerce-platform-prod-eu-west-1-{role}" for role in ("primary", "secondary")]
    entries = [ChoiceLine(name, "production", UseProfile(name)) for name in names]
    app = ConnectApp(entries, file=tmp_path / "config.toml", taken=frozenset())
    async with app.run_test(size=SMALL):
        assert all(name in "".join(lines(app)) for name in names)


async def test_a_prefilled_name_that_does_not_fit_ends_in_an_ellipsis(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path, dotted, SMALL) as ui:
        await ui.command(f"group {dotted('billing')}")
        await ui.press("R")
        await ui.until(lambda: any("│ Topics" in line and "…" in line for line in ui.lines))


async def test_a_group_on_an_offline_partition_is_neither_ok_nor_keeping_up():
    outage = without_broker_2(kraft([topic("orders", [partition(0, [1]), partition(1, [2])])]))
    view = groups.view(groups.listed("billing"), details={"billing": groups.BILLING})
    state = ClusterState(snapshot=outage, groups=view)
    assert _groups_cell(SimpleNamespace(state=state, problems=state.problems)).text == "1 ✕ of 1"
    async with console(outage) as ui:
        ui.feed.publish(outage, groups=view)
        await ui.command("group billing")
        assert "status 1 offline" in ui.text
