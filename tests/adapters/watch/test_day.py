"""The watcher's health history of the last day, and its state directory."""

import os
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.watch.day import (
    DAY_S,
    FILE,
    MAX_GAP_S,
    HealthHistory,
    HealthPeriod,
    HealthState,
    read_health_history,
)
from ktui.adapters.watch.state_store import WatchStateStore


def test_health_history_has_gaps_only_for_times_when_no_watcher_was_running() -> None:
    day = HealthHistory().with_observation(0, HealthState.HEALTHY).with_observation(30, HealthState.HEALTHY)
    day = day.with_observation(40, HealthState.RED, "no-controller", "no active controller")
    day = day.with_observation(1_000, HealthState.RED, "no-controller")
    assert day.periods == (
        HealthPeriod(0, 40, HealthState.HEALTHY),
        HealthPeriod(40, 40, HealthState.RED, "no-controller", "no active controller"),
        HealthPeriod(1_000, 1_000, HealthState.RED, "no-controller"),
    )
    assert day.current(1_000 + MAX_GAP_S) == day.periods[-1]
    assert day.current(1_001 + MAX_GAP_S) is None


def test_health_history_drops_periods_that_ended_more_than_a_day_ago() -> None:
    day = HealthHistory().with_observation(0, HealthState.BLIND)
    for now in range(60, 2 * int(DAY_S), 60):
        day = day.with_observation(now, HealthState.HEALTHY)
    assert [(one.since, one.state) for one in day.periods] == [(60, HealthState.HEALTHY)]


@pytest.mark.parametrize("name", ["prod", "..", "a/b", "größe"])
def test_profile_name_cannot_make_the_health_history_file_escape_the_state_directory(
    name: str, tmp_path: Path
) -> None:
    memory = WatchStateStore(name, tmp_path)
    day = HealthHistory().with_observation(5, HealthState.AMBER, "broker-missing:3", "broker 3")
    os.close(memory.claim())
    assert memory.write(FILE, day.document())
    assert read_health_history(name, tmp_path) == day
    assert memory.directory.resolve().parent == tmp_path.resolve() / "watch"


@pytest.mark.parametrize("text", ["", "[]", '{"stretches": [{"since": "x"}]}', '{"stretches": 3}'])
def test_invalid_health_history_file_is_read_as_empty(text: str, tmp_path: Path) -> None:
    memory = WatchStateStore("prod", tmp_path)
    os.close(memory.claim())
    (memory.directory / "day.json").write_text(text)
    assert read_health_history("prod", tmp_path) == HealthHistory()


def test_a_second_watcher_of_the_same_cluster_is_refused(tmp_path: Path) -> None:
    lock = WatchStateStore("prod", tmp_path).claim()
    with pytest.raises(ConfigError, match="another ktui watch process is already watching prod"):
        WatchStateStore("prod", tmp_path).claim()
    os.close(lock)
    os.close(WatchStateStore("prod", tmp_path).claim())


def test_health_history_write_failure_is_reported_until_a_write_succeeds(tmp_path: Path) -> None:
    blocker = tmp_path / "state"
    blocker.touch()
    memory = WatchStateStore("prod", blocker)
    assert not memory.write(FILE, {})
    blocker.unlink()
    assert "day.json cannot be written" in str(memory.failure)
    os.close(memory.claim())
    assert memory.write(FILE, {})
    assert memory.failure is None


def test_health_history_omits_brief_periods_of_partly_unknown_health() -> None:
    day = (
        HealthHistory()
        .with_observation(0, HealthState.HEALTHY)
        .with_observation(30, HealthState.PARTLY_KNOWN)
    )
    assert day.with_observation(40, HealthState.HEALTHY).periods == (
        HealthPeriod(0, 40, HealthState.HEALTHY),
    )
    day = day.with_observation(100, HealthState.PARTLY_KNOWN).with_observation(130, HealthState.HEALTHY)
    assert [(one.since, one.state) for one in day.periods] == [
        (0, HealthState.HEALTHY), (30, HealthState.PARTLY_KNOWN), (130, HealthState.HEALTHY),
    ]  # fmt: skip
