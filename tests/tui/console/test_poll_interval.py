"""The slower and faster keys change the poll interval of the sources."""

from typing import cast

from ktui.adapters.live.connect import LiveCluster, make_cluster
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.state import ConsoleState
from tests.support.live import target
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.scripted_feed import ScriptedFeed


class PacingFeed(ScriptedFeed):
    """Forwards the pace to the cluster, as the live feed does."""

    cluster: LiveCluster

    def pace(self, factor: float) -> None:
        self.cluster.set_pace(factor)


async def test_poll_interval_can_be_doubled_and_halved() -> None:
    feed = PacingFeed(cluster=make_cluster(target(closed_port())))
    console = ConsoleState(feed, ConsoleSettings("x"))
    usual_s = feed.cluster.period_s()
    results = [console.set_pace(factor) for factor in (2, 2, 2, 0.5, 0.5, 0.5, 0.5)]
    assert results == [2, 4, 8, 4, 2, 1, 0.5]
    assert cast(float, feed.cluster.period_s()) == usual_s / 2
    console.set_pace(2)
    assert (feed.cluster.period_s(), feed.cluster.groups.pace) == (usual_s, 1)
