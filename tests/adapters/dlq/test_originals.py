"""Why the original of a dead-letter record may be unavailable."""

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.dlq.dead_letter import parse_dead_letter
from ktui.adapters.dlq.originals import ORIGINAL_GONE, OriginalFetcher
from ktui.adapters.dlq.topic_log import TopicLog
from tests.adapters.changes.scenarios import DLQ, with_dead_letters
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import PRODUCER_ID


@pytest.mark.parametrize(
    ("is_open", "why"),
    [(True, "the original record could not be read (a transaction is still open)"), (False, ORIGINAL_GONE)],
)
async def test_original_record_in_an_open_transaction_is_not_reported_as_deleted(
    is_open: bool, why: str
) -> None:
    cluster = with_dead_letters(SimulatedCluster(), 1)
    (record,) = await (await TopicLog.open(cluster.admin, DLQ)).newest(1)
    if is_open:
        cluster.append(("orders", 0), b"k0", b"v0")
        cluster.topics["orders"][0].open[PRODUCER_ID] = 0
    originals = OriginalFetcher(cluster.admin)
    assert [await originals.fetch(parse_dead_letter(record)) for _ in range(2)] == [why, why]


async def test_looking_up_the_deleted_originals_of_20_dead_letters_takes_one_fetch() -> None:
    cluster = with_dead_letters(SimulatedCluster(), 20)
    records = await (await TopicLog.open(cluster.admin, DLQ)).newest(20)
    cluster.log.clear()
    originals = OriginalFetcher(cluster.admin)
    assert {await originals.fetch(parse_dead_letter(record)) for record in records} == {ORIGINAL_GONE}
    assert sum(api is ApiKey.FETCH for api, _ in cluster.requests) == 1
