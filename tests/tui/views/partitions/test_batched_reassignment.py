"""A reassignment from the console with a limit on the moves per broker."""

from types import SimpleNamespace

import pytest

from ktui.adapters.common import exit_hooks
from ktui.tui.console.running_balance import RUNNING
from tests.adapters.changes.uneven_cluster import UnevenCluster
from tests.tui.harness import console
from tests.tui.scripted_feed import SilentPool


@pytest.mark.slow
async def test_max_moves_option_drains_a_broker_in_batches_and_shows_the_progress(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(exit_hooks, "_HOOKS", [])
    cluster = UnevenCluster()
    cluster.stall()
    live = SimpleNamespace(operator=cluster.executor(poll_s=0.01), pool=SilentPool())
    async with console(cluster.snapshot(), cluster=live) as ui:
        await ui.press("2", "M")
        await ui.until(lambda: "Max moves" in ui.text)
        await ui.press(*["tab"] * 5, "1", "ctrl+s")
        await ui.until(lambda: "at most 1 move at once" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: not ui.app.has_dialog and RUNNING[ui.feed].progress.startswith("Reassigning"))
        await ui.pass_time(1)
        await ui.until(lambda: "Reassigning in batches" in ui.text and "0 of 4 partitions done" in ui.text)
        assert len(cluster.copying) == 1
        cluster.unstall()
        await ui.until(lambda: "Reassigned 4 partitions." in ui.text and "Rollback file" in ui.text)
    assert (cluster.replica_counts()[0], cluster.journal()) == (0, None)
