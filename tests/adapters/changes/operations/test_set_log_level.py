"""Setting log levels, and the timers that restore them."""

import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.changes import log_level_timers as timers_module
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.changes.log_level_timers import LogLevelTimers
from ktui.adapters.changes.operations.set_log_level import SetLogLevel
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, NothingToDoError, RequestError
from tests.adapters.changes.audit_lines import phases
from tests.support.clusters.simulated.cluster import SimulatedCluster

ALTER = ApiKey.INCREMENTAL_ALTER_CONFIGS
REQUESTS = "kafka.request.logger"
FOR_AN_HOUR = SetLogLevel(1, REQUESTS, "DEBUG", 3_600_000)


class Stage:
    def __init__(self, cluster: SimulatedCluster, paths: ChangePaths) -> None:
        self.cluster = cluster
        self.lock = WriteLock(is_locked=False)
        self.executor = ChangeExecutor(
            cluster.admin,
            ConnectionConfig(),
            lock=self.lock,
            paths=paths,
            patience=WaitPolicy(0.02, 0.005),
            follower=self,  # type: ignore[arg-type]
        )
        self.timers = self.log_level_timers = LogLevelTimers(self.executor)
        self.reports: asyncio.Queue[tuple[str, bool]] = asyncio.Queue()
        self.timers.report = lambda message, is_failure: self.reports.put_nowait((message, is_failure))

    async def set(self, change: SetLogLevel) -> None:
        await self.executor.apply(await self.executor.plan(change), typed="yes")


@pytest.fixture
def stage(cluster: SimulatedCluster, paths: ChangePaths) -> Stage:
    return Stage(cluster, paths)


@pytest.mark.parametrize("logger", [REQUESTS, "kafka.log", "root"])
async def test_previous_log_level_is_restored_when_a_temporary_level_expires(
    stage: Stage, paths: ChangePaths, logger: str
) -> None:
    before = dict(stage.cluster.loggers)
    await stage.set(SetLogLevel(1, logger, "DEBUG", duration_ms=1))
    message, is_failure = await stage.reports.get()
    assert (message.split()[0], is_failure) == ("Restored", False)
    assert (stage.cluster.loggers, stage.timers.pending) == (before, {})
    assert phases(paths) == [("intent", None), ("result", "done")] * 2


async def test_temporary_log_level_is_reverted_on_exit_even_if_the_cluster_is_locked_against_changes(
    stage: Stage,
) -> None:
    await stage.set(FOR_AN_HOUR)
    assert stage.cluster.loggers[REQUESTS] == "DEBUG"
    stage.lock.lock()
    await stage.timers.finish()
    assert stage.cluster.loggers[REQUESTS] == "WARN"
    assert stage.lock.is_locked


@pytest.mark.parametrize("environment", ["production", None])
async def test_plan_says_that_a_temporary_log_level_is_reverted_even_if_the_cluster_is_locked_again(
    stage: Stage, paths: ChangePaths, environment: str | None
) -> None:
    executor = ChangeExecutor(stage.cluster.admin, ConnectionConfig(environment=environment), paths=paths)
    plan = await executor.plan(FOR_AN_HOUR)
    assert ("even if changes are locked again" in plan.facts[-1]) == (environment is not None)


async def test_temporary_log_level_is_not_reverted_if_someone_else_has_since_changed_the_level(
    stage: Stage,
) -> None:
    await stage.set(FOR_AN_HOUR)
    stage.cluster.loggers[REQUESTS] = "ERROR"
    await stage.timers.finish()
    assert stage.cluster.loggers[REQUESTS] == "ERROR"
    assert (await stage.reports.get())[0].startswith(f"Left {REQUESTS} on broker 1 at ERROR")


async def test_temporary_log_level_is_not_reverted_if_the_cluster_id_has_changed(stage: Stage) -> None:
    await stage.set(FOR_AN_HOUR)
    stage.cluster.cluster_id = "cluster-b"
    await stage.timers.finish()
    assert stage.cluster.loggers[REQUESTS] == "DEBUG"
    assert (await stage.reports.get())[1]


@pytest.mark.slow
async def test_reverting_a_temporary_log_level_is_retried_after_a_failure(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(timers_module, "RETRY_INTERVAL_S", 0.01)
    await stage.set(FOR_AN_HOUR)
    stage.cluster.dead = {1}
    await stage.set(SetLogLevel(2, "kafka.log", "TRACE", duration_ms=1))
    assert not (await stage.reports.get())[1]
    stage.cluster.dead = set()
    stage.cluster.on_change = lambda: stage.cluster.reject(ALTER, 31)
    await stage.set(SetLogLevel(1, "root", "ERROR", duration_ms=1))
    message, is_failure = await stage.reports.get()
    assert is_failure
    assert message.endswith("To restore it, run: ktui broker log-level 1 root INFO")
    stage.cluster.on_change = None
    stage.cluster.restore()
    assert await stage.reports.get() == ("Restored root on broker 1 to INFO.", False)
    await stage.timers.finish()


async def test_temporary_log_level_is_reverted_even_if_setting_it_had_an_unknown_outcome(
    stage: Stage,
) -> None:
    plan = await stage.executor.plan(FOR_AN_HOUR)
    stage.cluster.disconnects_after = {ALTER, ApiKey.DESCRIBE_CONFIGS}
    with pytest.raises(AdapterError, match="unknown"):
        await stage.executor.apply(plan, typed="yes")
    stage.cluster.disconnects_after = set()
    await stage.timers.finish()
    assert stage.cluster.loggers[REQUESTS] == "WARN"


@pytest.mark.slow
async def test_making_a_temporary_log_level_permanent_cancels_the_scheduled_revert(
    stage: Stage,
) -> None:
    await stage.set(FOR_AN_HOUR)
    stage.cluster.reject(ALTER, 31)
    with pytest.raises(RequestError):
        await stage.set(replace(FOR_AN_HOUR, level="TRACE"))
    assert [timer.change.level for timer in stage.timers.pending.values()] == ["DEBUG"]
    stage.cluster.restore()
    await stage.set(replace(FOR_AN_HOUR, duration_ms=None))
    await stage.timers.finish()
    assert stage.cluster.loggers[REQUESTS] == "DEBUG"


async def test_impossible_log_level_change_is_refused_with_the_reason(
    stage: Stage,
) -> None:
    stage.cluster.loggers["silent"] = "OFF"
    for change, error, text in (
        (SetLogLevel(1, "log", "DEBUG"), RequestError, "Did you mean kafka.log"),
        (SetLogLevel(1, "unused", "DEBUG"), RequestError, "no logger named unused.*Log4j"),
        (SetLogLevel(7, "root", "DEBUG"), RequestError, "Broker 7 is not up"),
        (SetLogLevel(1, "silent", "DEBUG", 1_000), RequestError, "its level is OFF"),
        (SetLogLevel(1, "root", "INFO", 1_000), NothingToDoError, "already at INFO"),
    ):
        with pytest.raises(error, match=text):
            await stage.set(change)
    assert stage.cluster.changes == []
