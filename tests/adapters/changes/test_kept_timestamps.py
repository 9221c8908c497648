"""`produce` and send-back stop before a kept timestamp that retention may delete at once."""

import time

import pytest

from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.changes.examples import Given
from tests.support.clusters.simulated.cluster import SimulatedCluster

WEEK = {"retention.ms": "604800000", "cleanup.policy": "delete"}


def days_ago(days: int) -> int:
    return round(time.time() * 1000) - days * 86_400_000


def with_target(configs: dict[str, str] | None) -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.create("orders")
    if configs is None:
        cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    else:
        cluster.configs["orders"] = dict(configs)
    return cluster


@pytest.mark.parametrize(
    ("configs", "warned", "stopped"),
    [
        (WEEK, [], 8),
        (WEEK | {"cleanup.policy": "compact,delete"}, [], 8),
        (WEEK | {"cleanup.policy": "compact"}, [], None),
        (WEEK | {"retention.ms": "-1"}, [], None),
        (WEEK | {"message.timestamp.type": "LogAppendTime"}, [0], None),
        (None, [2], 8),
    ],
)
async def test_produce_warns_once_and_stops_at_the_first_record_that_may_expire(
    paths, configs, warned, stopped
) -> None:
    cluster = with_target(configs)
    kept = [NewRecord(b"v", timestamp_ms=days_ago(age), number=age) for age in (0, 2, 6, 8, 30)]
    lines = list[int]()
    change = Produce("orders", Given(NewRecord(b"v"), *kept), warn=lambda line, _: lines.append(line))
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    await executor.apply(await executor.plan(change))
    harms = change.tally.harms
    assert (lines, change.tally.records) == (warned, 4 if stopped else 6)
    assert [harm.message[:7] for harm in harms] == [f"line {stopped}:"] * bool(stopped)
    assert any("needs DescribeConfigs on topic orders" in harm.message for harm in harms) == (configs is None)


@pytest.mark.parametrize(
    ("configs", "days", "keeps", "is_harm"),
    [
        (WEEK, 8, True, True),
        (None, 8, True, True),
        (WEEK, 6, True, False),
        (None, 6, True, False),
        (None, 8, False, False),
        (WEEK | {"retention.ms": "-1"}, 8, True, False),
    ],
)
async def test_send_back_checks_the_oldest_timestamp_that_it_keeps(
    paths, configs, days, keeps, is_harm
) -> None:
    cluster = with_target(configs)
    (dlq,) = cluster.create("dlq")
    for age in (0, days, 0):
        dlq.append([(None, b"v")], timestamp=days_ago(age))
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    plan = await executor.plan(SendBack("dlq", to="orders", keeps_timestamp=keeps))
    assert [harm.kind for harm in plan.harms] == [HarmKind.LOSE_RECORDS] * is_harm
