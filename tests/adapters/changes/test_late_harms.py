"""Harms in the input of `produce`, each beside the harmless input that looks most like it."""

import time

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.examples import Given
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.configs import DAY_MS


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.create("orders")
    cluster.configs["orders"]["retention.ms"] = str(7 * DAY_MS)
    return cluster


@pytest.fixture
def write(cluster, paths):
    async def write(*ages: int, typed: str | None = None):
        async def ask(harms, confirmation) -> str | None:
            return typed

        now = round(time.time() * 1000)
        records = (
            NewRecord(b"%d" % age, timestamp_ms=now - age * DAY_MS, number=line)
            for line, age in enumerate(ages, 1)
        )
        executor = ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(), paths=paths)
        return await executor.apply(await executor.plan(Produce("orders", Given(*records), ask=ask)))

    return write


@pytest.mark.parametrize("typed", [None, "payments"])
async def test_expired_first_record_is_refused_before_any_write(cluster, paths, write, typed) -> None:
    with pytest.raises(GuardError, match=r"--confirm orders\. Nothing was written"):
        await write(8, 1, typed=typed)
    assert cluster.topics["orders"][0].values() == []
    assert not any("harms" in line for line in audit_lines(paths))


async def test_later_expired_record_stops_at_its_line(cluster, write) -> None:
    outcome = await write(1, 6, 8, 2)
    assert cluster.topics["orders"][0].values() == [b"1", b"6"]
    assert "Lines 1 to 2 are stored. No later line is stored." in outcome.message
    assert not outcome.is_done


@pytest.mark.slow
@pytest.mark.parametrize("typed", ["orders", "orders and lose records"])
async def test_confirmed_harm_is_audited_before_its_record_is_written(cluster, paths, write, typed) -> None:
    audited = []
    cluster.before_request = lambda api: audited.extend(audit_lines(paths) if api == ApiKey.PRODUCE else ())
    assert (await write(8, 9, typed=typed)).is_done
    assert cluster.topics["orders"][0].values() == [b"8", b"9"]
    for line in (audited[-1], audit_lines(paths)[-1]):
        assert [harm["kind"] for harm in line["harms"]] == ["lose-records"]


@pytest.mark.parametrize(
    "configs",
    [{"retention.ms": "-1"}, {"cleanup.policy": "compact"}, {"message.timestamp.type": "LogAppendTime"}],
)
async def test_old_timestamp_is_harmless_if_it_cannot_expire(cluster, write, configs) -> None:
    cluster.configs["orders"] |= configs
    assert (await write(8)).is_done
