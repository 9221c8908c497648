"""The evidence that a connector has stopped."""

import pytest

from ktui.adapters.changes.operations.stop_connector import StopConnectorOperation
from ktui.adapters.connectors.model import Connector, ConnectorTask
from tests.support.decoded import decoded


@pytest.mark.parametrize(
    ("state", "tasks", "has_stopped"),
    [
        ("STOPPED", 0, True),
        ("STOPPED", 1, False),
        ("PAUSED", 0, False),
        ("UNASSIGNED", 0, False),
        (None, 0, False),
    ],
)
def test_connector_has_stopped_once_its_tasks_are_gone(state, tasks, has_stopped) -> None:
    found = state and Connector(
        "sink", "sink", decoded(state), "w", (ConnectorTask(0, "RUNNING", "w"),) * tasks
    )
    assert StopConnectorOperation().has_taken_effect(found) is has_stopped
