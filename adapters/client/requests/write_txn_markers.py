"""WriteTxnMarkers (27): the request with which coordinators end transactions, here only to abort one (Kafka 2.8)."""

from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange, supports
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ProtocolError

_HIGHEST: Final = 2
_LEGACY_TRANSACTION_VERSION: Final = 0
"""With transaction version 2, the broker demands a higher producer epoch, which would fence the producer."""
_LIST_TRANSACTIONS_SINCE_3_8: Final = 1


async def write_abort_marker(link: Link, partition: TopicPartition, producer: ActiveProducer) -> ChangeResult:
    """Abort whatever transaction the producer has open on the partition, and wait for all in-sync replicas.

    The link must lead to the leader. The broker checks nothing with the coordinator. Both epochs are the ones that
    the leader reported: a higher coordinator epoch would lock the real coordinator out.
    """
    topic, index = partition
    marker = {
        "producer_id": producer.id,
        "producer_epoch": producer.epoch,
        "transaction_result": False,
        "topics": [{"name": topic, "partition_indexes": (index,)}],
        "coordinator_epoch": max(0, producer.coordinator_epoch),
        "transaction_version": _LEGACY_TRANSACTION_VERSION,
    }
    response = await exchange(link, ApiKey.WRITE_TXN_MARKERS, {"markers": [marker]}, highest=_HIGHEST)
    for result in (part for entry in response.markers for named in entry.topics for part in named.partitions):
        return ChangeResult(result.error_code)
    raise ProtocolError("the leader omitted the partition from its response")


async def accepts_alter_permission(link: Link) -> bool:
    """Return whether the broker accepts Alter on Cluster in place of ClusterAction, as it does from Kafka 3.8 on."""
    return await supports(link, ApiKey.LIST_TRANSACTIONS, _LIST_TRANSACTIONS_SINCE_3_8)
