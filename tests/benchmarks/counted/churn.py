"""A cluster whose topics and groups come and go, and a user who keeps changing screens."""

from typing import Any, Final

from tests.benchmarks.counted.brokers import PARTITIONS, BusyCluster, topic_name
from tests.benchmarks.counted.logs import GrowingLog
from tests.benchmarks.counted.process import Process
from tests.benchmarks.counted.screens import ENTER, ESCAPE
from tests.support.network.distant_cluster import Values

LIVE_TOPICS: Final = 16
TOPICS_PER_ROUND: Final = 8


class ChurningCluster(BusyCluster):
    """Only a window of the topics exists, with their groups. A late request for another still gets a response."""

    def __init__(self, rounds: int) -> None:
        super().__init__(LIVE_TOPICS + TOPICS_PER_ROUND * rounds)
        self._logs = {
            name: [GrowingLog(5 * bool(logs[0].rate))] * PARTITIONS for name, logs in self._logs.items()
        }
        self.first = -TOPICS_PER_ROUND
        self.replace_topics()

    def replace_topics(self) -> None:
        self.first += TOPICS_PER_ROUND
        self._existing = list(map(topic_name, range(self.first, self.first + LIVE_TOPICS)))
        self._responses.clear()

    def _exists(self, group: str) -> bool:
        return 0 <= self._groups[group] - self.first < LIVE_TOPICS

    def _metadata(self, request: Any, broker: int) -> Values:
        values = super()._metadata(request, broker)
        return (
            values if request.topics is not None else {**values, "topics": map(self._topic, self._existing)}
        )

    def _topic(self, name: str) -> Values:
        return super()._topic(name) if name in self._existing else {"name": name, "error_code": 3}

    def _log_dirs(self, request: Any, broker: int) -> Values:
        (directory,) = super()._log_dirs(request, broker)["results"]
        topics = [one for one in directory["topics"] if one["name"] in self._existing]
        return {"results": [{**directory, "topics": topics}]}

    def _list_groups(self, request: Any, broker: int) -> Values:
        groups = super()._list_groups(request, broker)["groups"]
        return {"groups": [one for one in groups if self._exists(one["group_id"])]}


def churn(ktui: Process, cluster: ChurningCluster, round_number: int) -> None:
    """Replace some topics and groups, and visit a list, a topic or group, and a screen about it."""
    cluster.replace_topics()
    topic = topic_name(cluster.first)
    visits = (
        ("1", f":{topic}", ENTER, "t", ENTER, ESCAPE),
        ("2", "3", f":{topic}", ENTER, "c"),
        ("4", "5", "?", ESCAPE, "7"),
        ("9", "6", ENTER),
    )
    ktui.press(":nothing", ENTER)  # The next key dismisses the notification.
    for keys in visits[round_number % len(visits)]:
        ktui.press(keys)
        ktui.wait(0.4)
    ktui.wait(1)
