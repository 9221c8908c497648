"""Feeds connector states into a timeline."""

from ktui.adapters.connectors.model import Connector, ConnectorTask
from ktui.tui.text.events import summarize_event_group
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic

TRACE = "a.b.ConnectException: outer\nCaused by: a.b.LoginException: no bucket"


def sink(name: str, *tasks: str, state: str = "RUNNING", trace: str = TRACE) -> Connector:
    return Connector(
        name,
        "sink",
        state,
        "w",
        tuple(
            ConnectorTask(place, task, "w", trace if task == "FAILED" else None)
            for place, task in enumerate(tasks)
        ),
        trace=trace if state == "FAILED" else None,
    )


class Watched(ScriptedCluster):
    def __init__(self, *connectors: Connector) -> None:
        super().__init__()
        self.load(topic("a"))
        self.see(*connectors)

    def see(self, *connectors: Connector) -> list[str]:
        """Advance one second, and return the event groups as `ktui events` prints them."""
        self.now += 1
        self.reducer.timeline.connectors_changed(self.stamp(), connectors)
        self.reducer.settle()
        return [summarize_event_group(event_group) for event_group in self.event_groups]
