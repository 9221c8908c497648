"""The reason that `group reset --skip-record` gives when it finds no record to skip."""

import pytest

from ktui.adapters.changes.groups import partition_reads
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.common.errors import RequestError
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster


@pytest.fixture
def cluster() -> TwoBrokerCluster:
    return TwoBrokerCluster()


@pytest.fixture
def log(cluster: TwoBrokerCluster) -> SimulatedPartition:
    """Return a partition that holds one large aborted record and its transaction marker."""
    (log,) = cluster.create("orders")
    log.begin_transaction(value=bytes(1 << 17))
    log.end_transaction(commit=False)
    return log


async def refusal(cluster: TwoBrokerCluster, log: SimulatedPartition) -> str:
    admin = BrokerAdmin(cluster.pool, timeout_s=5)
    topic = await admin.topic("orders")
    assert topic is not None
    with pytest.raises(RequestError) as raised:
        await partition_reads.record_to_skip(admin, "billing", topic, 0, 0, log.high_watermark)
    return str(raised.value)


async def test_skip_record_is_refused_if_only_aborted_records_follow(
    cluster: TwoBrokerCluster, log: SimulatedPartition
) -> None:
    assert await refusal(cluster, log) == (
        "billing was not changed: orders 0 has no committed record at or after offset 0. The remaining offsets are "
        "aborted records, transaction markers or compacted records. To move past them, use --to-offset 2."
    )


async def test_skipping_a_record_is_refused_if_an_open_transaction_blocks_the_partition(
    cluster: TwoBrokerCluster, log: SimulatedPartition
) -> None:
    log.begin_transaction()
    assert "an open transaction blocks orders 0 at offset 2." in await refusal(cluster, log)


async def test_skipping_a_record_is_refused_if_no_record_is_found_within_the_fetch_limit(
    cluster: TwoBrokerCluster, log: SimulatedPartition, monkeypatch: pytest.MonkeyPatch
) -> None:
    log.append([(None, b"committed")])
    monkeypatch.setattr(partition_reads, "_MAX_READS", 1)
    assert "the search for the next record in orders 0 stopped at offset 1" in await refusal(cluster, log)
