"""The time at which each connector and task entered its state."""

from ktui.adapters.connectors.model import Connector, ConnectorTask
from ktui.adapters.connectors.state_times import StateTimes


def sink(*states: str, trace: str | None = None) -> Connector:
    return Connector(
        "a", "sink", "RUNNING", "w", tuple(ConnectorTask(at, s, "w", trace) for at, s in enumerate(states))
    )


def since(times: StateTimes, found: Connector, now: float) -> list[float | None]:
    (dated,) = times.observe([found], now)
    return [dated.since, *(task.since for task in dated.tasks)]


def test_connector_state_change_is_timestamped_when_it_is_first_observed() -> None:
    times = StateTimes()
    assert since(times, sink("RUNNING", "RUNNING"), 10) == [None, None, None]
    assert since(times, sink("RUNNING", "FAILED"), 12) == [None, None, 12]
    assert since(times, sink("RUNNING", "FAILED"), 14) == [None, None, 12]
    assert since(times, sink("RUNNING", "FAILED", trace="anew"), 16) == [None, 16, 16]
    assert times.observe([], 18) == ()
    assert since(times, sink("RUNNING"), 20) == [20, 20]


def test_backfilling_task_failure_times_does_not_overwrite_times_observed_by_polling() -> None:
    times = StateTimes()
    since(times, sink("FAILED", "RUNNING"), 10)
    since(times, sink("FAILED", "FAILED"), 12)
    times.learn({("a", 0): 3.0, ("a", 1): 4.0, ("gone", None): 5.0})
    (dated,) = times.observe([sink("FAILED", "FAILED")], 14)
    assert [task.since for task in dated.tasks] == [3, 12]
    assert dated.worst_since == 3


def test_connector_failure_time_is_unknown_if_the_failure_time_of_any_task_is_unknown() -> None:
    failed = (ConnectorTask(0, "FAILED", "w", None, 5.0), ConnectorTask(1, "FAILED", "w"))
    assert Connector("a", "sink", "RUNNING", "w", failed, since=1.0).worst_since is None
    assert Connector("a", "sink", "RUNNING", "w", failed[:1], since=1.0).worst_since == 5
    assert Connector("a", "sink", "RUNNING", "w", since=1.0).worst_since == 1
