"""The cluster list in a real terminal, on real clusters."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.cluster_list import fail_and_recover, three_clusters
from tests.integration.cluster_profiles import configured
from tests.support.network.non_kafka_servers import closed_port
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.clusters.known_clusters import TYPED_PASSWORD, profile

pytestmark = pytest.mark.integration


@pytest.mark.kraft
def test_production_cluster_is_locked_against_writes_again_after_switching_away_and_back(
    cluster: Sandbox, tmp_path: Path
) -> None:
    env = configured(
        tmp_path,
        profile("first", cluster.bootstrap_servers, 'environment = "production"'),
        profile("second", cluster.bootstrap_servers, 'environment = "production"'),
        profile("typed", closed_port(), TYPED_PASSWORD),
    )
    with Terminal(ktui("-p", "first", "--allow-writes"), columns=120, rows=30, env=env) as terminal:
        terminal.wait_for("3/3 brokers")
        assert "locked" not in terminal.screen_text()[0]
        terminal.send(b":clusters\r")
        terminal.wait_for(lambda lines: sum(" 3/3 " in line for line in lines) == 2)
        terminal.wait_for("press enter to log in")
        terminal.send(b":second\r")
        terminal.wait_for(lambda lines: " second " in lines[0] and "locked" in lines[0] and "3/3" in lines[0])
        terminal.send(b":clusters\r")
        terminal.wait_for("3 clusters")
        terminal.send(b":typed\r")
        terminal.wait_for("profiles.typed.client.sasl.password:")  # The list shows the short name.
        terminal.send(b"\x04")
        terminal.wait_for("no secret was entered")
        terminal.send(b":first\r")
        terminal.wait_for(lambda lines: " first " in lines[0] and "locked" in lines[0])
        terminal.send(b":clusters\r")
        terminal.wait_for("3 clusters")
        terminal.press("q")
        assert terminal.wait_exit() == 0


@pytest.mark.extended
def test_cluster_list_is_reordered_by_severity_as_clusters_fail_and_recover(tmp_path: Path) -> None:
    with three_clusters(tmp_path) as three:
        fail_and_recover(three, tmp_path)
