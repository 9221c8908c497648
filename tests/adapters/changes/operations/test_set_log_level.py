"""Setting log levels, and the timers that restore them."""

from __future__ import annotations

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
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_incidents import InMemoryLoggers

ALTER = ApiKey.INCREMENTAL_ALTER_CONFIGS
REQUESTS = "kafka.request.logger"
FOR_AN_HOUR = SetLogLevel(1, REQUESTS, "DEBUG", 3_600_000)


class Cluster:
    def __init__(self, admin: FakeAdmin, paths: ChangePaths) -> None:
        self.admin = admin
        self.loggers = InMemoryLoggers(admin)
        self.lock = WriteLock(is_locked=False)
        self.executor = ChangeExecutor(
            admin,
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
def fake(admin: FakeAdmin, paths: ChangePaths) -> Cluster:
    return Cluster(admin, paths)


@pytest.mark.parametrize("logger", [REQUESTS, "kafka.log", "root"])
async def test_previous_log_level_is_restored_when_a_temporary_level_expires(
    fake: Cluster, paths: ChangePaths, logger: str
) -> None:
    before = dict(fake.loggers.levels)
    await fake.set(SetLogLevel(1, logger, "DEBUG", duration_ms=1))
    message, is_failure = await fake.reports.get()
    assert (message.split()[0], is_failure) == ("Restored", False)
    assert (fake.loggers.levels, fake.timers.pending) == (before, {})
    assert phases(paths) == [("intent", None), ("result", "done")] * 2


async def test_temporary_log_level_is_reverted_on_exit_even_if_the_cluster_is_locked_against_changes(
    fake: Cluster,
) -> None:
    await fake.set(FOR_AN_HOUR)
    assert fake.loggers.levels[REQUESTS] == "DEBUG"
    fake.lock.lock()
    await fake.timers.finish()
    assert fake.loggers.levels[REQUESTS] == "WARN"
    assert fake.lock.is_locked


@pytest.mark.parametrize("environment", ["production", None])
async def test_plan_says_that_a_temporary_log_level_is_reverted_even_if_the_cluster_is_locked_again(
    fake: Cluster, paths: ChangePaths, environment: str | None
) -> None:
    executor = ChangeExecutor(fake.admin, ConnectionConfig(environment=environment), paths=paths)
    plan = await executor.plan(FOR_AN_HOUR)
    assert ("even if changes are locked again" in plan.facts[-1]) == (environment is not None)


async def test_temporary_log_level_is_not_reverted_if_someone_else_has_since_changed_the_level(
    fake: Cluster,
) -> None:
    await fake.set(FOR_AN_HOUR)
    fake.loggers.levels[REQUESTS] = "ERROR"
    await fake.timers.finish()
    assert fake.loggers.levels[REQUESTS] == "ERROR"
    assert (await fake.reports.get())[0].startswith(f"Left {REQUESTS} on broker 1 at ERROR")


async def test_temporary_log_level_is_not_reverted_if_the_cluster_id_has_changed(fake: Cluster) -> None:
    await fake.set(FOR_AN_HOUR)
    fake.admin.cluster_id = "cluster-b"
    await fake.timers.finish()
    assert fake.loggers.levels[REQUESTS] == "DEBUG"
    assert (await fake.reports.get())[1]


async def test_reverting_a_temporary_log_level_is_retried_after_a_failure(
    fake: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(timers_module, "RETRY_INTERVAL_S", 0.01)
    await fake.set(FOR_AN_HOUR)
    fake.admin.dead = {1}
    await fake.set(SetLogLevel(2, "kafka.log", "TRACE", duration_ms=1))
    assert not (await fake.reports.get())[1]
    fake.admin.dead = set()
    fake.admin.on_change = lambda: fake.loggers.errors.update({ALTER: (31, None)})
    await fake.set(SetLogLevel(1, "root", "ERROR", duration_ms=1))
    message, is_failure = await fake.reports.get()
    assert is_failure
    assert message.endswith("To restore it, run: ktui broker log-level 1 root INFO")
    fake.admin.on_change = None
    fake.loggers.errors = {}
    assert await fake.reports.get() == ("Restored root on broker 1 to INFO.", False)
    await fake.timers.finish()


async def test_temporary_log_level_is_reverted_even_if_setting_it_had_an_unknown_outcome(
    fake: Cluster,
) -> None:
    plan = await fake.executor.plan(FOR_AN_HOUR)
    fake.admin.link.breaks = {ALTER, ApiKey.DESCRIBE_CONFIGS}
    with pytest.raises(AdapterError, match="unknown"):
        await fake.executor.apply(plan, typed="yes")
    fake.admin.link.breaks = set()
    await fake.timers.finish()
    assert fake.loggers.levels[REQUESTS] == "WARN"


async def test_making_a_temporary_log_level_permanent_cancels_the_scheduled_revert(
    fake: Cluster,
) -> None:
    await fake.set(FOR_AN_HOUR)
    fake.loggers.errors = {ALTER: (31, None)}
    with pytest.raises(RequestError):
        await fake.set(replace(FOR_AN_HOUR, level="TRACE"))
    assert [timer.change.level for timer in fake.timers.pending.values()] == ["DEBUG"]
    fake.loggers.errors = {}
    await fake.set(replace(FOR_AN_HOUR, duration_ms=None))
    await fake.timers.finish()
    assert fake.loggers.levels[REQUESTS] == "DEBUG"


async def test_impossible_log_level_change_is_refused_with_the_reason(
    fake: Cluster,
) -> None:
    fake.loggers.levels["silent"] = "OFF"
    for change, error, text in (
        (SetLogLevel(1, "log", "DEBUG"), RequestError, "Did you mean kafka.log"),
        (SetLogLevel(1, "unused", "DEBUG"), RequestError, "no logger named unused.*Log4j"),
        (SetLogLevel(7, "root", "DEBUG"), RequestError, "Broker 7 is not up"),
        (SetLogLevel(1, "silent", "DEBUG", 1_000), RequestError, "its level is OFF"),
        (SetLogLevel(1, "root", "INFO", 1_000), NothingToDoError, "already at INFO"),
    ):
        with pytest.raises(error, match=text):
            await fake.set(change)
    assert fake.admin.link.changes == []
