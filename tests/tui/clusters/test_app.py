"""Keyboard navigation in the cluster list."""

import time
from typing import Any

import pytest
from textual.pilot import Pilot

from ktui.tui.clusters.app import ClusterListState, ClustersApp, OpenConsole
from ktui.tui.connect.choices import KeepCluster, UseTarget
from ktui.tui.profiles.config import read_config
from tests.support.clusters.foreign import Foreign
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PATIENCE_S
from tests.tui.clusters.known_clusters import (
    TYPED_PASSWORD,
    KnownClustersFactory,
    make_known_clusters,
    profile,
)

pytestmark = pytest.mark.slow

__all__ = ["make_known_clusters"]


def text(app: ClustersApp) -> str:
    strips = app.screen._compositor.render_strips()
    return " ".join(" ".join(strip.text.replace("│", " ") for strip in strips).split())


async def wait_for(app: ClustersApp, pilot: Pilot[Any], part: str) -> None:
    until = time.monotonic() + PATIENCE_S
    while part not in text(app):
        assert time.monotonic() < until, text(app)
        await pilot.pause(0.05)


def locked_out(*names: str) -> list[str]:
    return [profile(name, closed_port(), TYPED_PASSWORD) for name in names]


async def test_cluster_list_restores_its_filter_and_cursor_when_reopened(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters(*locked_out("eu-1", "eu-2", "us-1"))
    place = ClusterListState()
    app = ClustersApp(known, place)
    async with app.run_test(size=(80, 24)) as pilot:
        await wait_for(app, pilot, "3 unknown")
        await pilot.press("slash", "e", "u", "enter", "j", "j", "enter")
    assert app.return_value == OpenConsole("eu-2")
    app = ClustersApp(known, place, has_way_back=True)
    async with app.run_test(size=(80, 24)) as pilot:
        await wait_for(app, pilot, "▌? eu-2 press enter to log in")
        assert "us-1" not in text(app)
        await pilot.press("escape")
        await wait_for(app, pilot, "us-1")
        await pilot.press("y", "x")
        assert "? us-1  press enter to log in" in app.clipboard
        await wait_for(app, pilot, "2 clusters 1 hidden")
        await pilot.press("escape")
    assert app.return_value == KeepCluster()


@pytest.mark.extended
async def test_a_cluster_is_opened_by_a_unique_name_prefix(make_known_clusters: KnownClustersFactory) -> None:
    app = ClustersApp(make_known_clusters(*locked_out("eu-1", "eu-2", "us-1")), ClusterListState())
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("colon", "e", "enter")
        assert app.return_value is None
        await pilot.press("colon", "u", "enter")
    assert app.return_value == OpenConsole("us-1")


async def test_connect_form_appends_a_new_profile_without_altering_the_rest_of_the_config_file(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters("# mine\n", *locked_out("a"), "# the end, without a new line")
    before = known.config.path.read_text()
    app = ClustersApp(known, ClusterListState())
    with Foreign() as server:
        async with app.run_test(size=(80, 24)) as pilot:
            await pilot.press("n")
            await wait_for(app, pilot, "Production")
            await pilot.press(*str(server.address), "enter", "a")
            await wait_for(app, pilot, "is already in use")
            await pilot.press("b", "enter", "enter")
            until = time.monotonic() + PATIENCE_S
            while app.return_value is None:
                assert time.monotonic() < until, text(app)
                await pilot.pause(0.05)
    assert isinstance(app.return_value, UseTarget)
    assert app.return_value.target.is_locked
    assert known.config.path.read_text().startswith(before)
    assert read_config(known.config.path).profile("ab").environment == "production"
