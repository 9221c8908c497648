"""The implementation of `ktui topic producers`."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.topic_producers import TopicProducer, fetch_topic_producers
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report, csv_only
from ktui.tui.cli.status.json import fault_documents, iso_timestamp
from ktui.tui.text.open_transactions import describe_open_offsets
from ktui.tui.text.sanitise import safe
lazy from ktui.tui.cli.missing_names import missing_messages

_NO_PRODUCERS: Final = (
    "No idempotent producers have written to this topic recently. Brokers do not track other producers."
)


async def list_producers(target: ConnectionConfig, name: str, *, as_json: bool, as_csv: bool = False) -> int:
    """Print a topic's producers and their open transactions, and return the exit code.

    Brokers do not track producers that have no producer ID.
    """
    async with open_cluster(target) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        topic = snapshot.topics.get(name)
        if topic is None:
            for message in missing_messages("Topic", [name], [known.name for known in snapshot.topics]):
                print_error(message)
            return ExitCode.REFUSED
        brokers = [broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING]
        result = await fetch_topic_producers(
            cluster.pool, topic, brokers, timeout_s=target.timeout_s, waits_for_leaders=True
        )
    report = Report(
        rows=result.producers,
        gaps=result.gaps,
        document=_producer_document,
        envelope=lambda: {"topic": name, "producers": ROWS, "faults": fault_documents(result.faults)},
        csv_rows=_csv_rows,
        columns=_columns(),
        if_empty="" if result.gaps else _NO_PRODUCERS,
        faults=result.faults,
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


def _csv_rows(producer: TopicProducer) -> Iterator[dict[str, Any]]:
    document = _producer_document(producer)
    return (document | partition for partition in document["partitions"])


def _producer_document(producer: TopicProducer) -> dict[str, Any]:
    """Return a producer, its transaction and its state on each partition as a JSON object."""
    transaction = producer.transaction
    started = None if transaction is None else transaction.started_at
    return {
        "producer_id": producer.id,
        "epoch": producer.epoch,
        "transactional_id": None if transaction is None else transaction.transactional_id,
        "transaction_state": None if transaction is None else transaction.state,
        "transaction_started": None if started is None else iso_timestamp(started),
        "last_write": _format_timestamp(producer.last_write_ms),
        "partitions": [
            {
                "partition": index,
                "epoch": state.epoch,
                "last_sequence": state.last_sequence,
                "last_write": _format_timestamp(state.last_write_ms),
                "open_since_offset": state.open_since_offset,
                "transaction_status": None
                if state.open_since_offset is None
                else str(producer.verdict(index).status),
            }
            for index, state in sorted(producer.on.items())
        ],
    }


def _format_timestamp(timestamp_ms: int) -> str | None:
    """Format a millisecond timestamp as ISO 8601, or return None if it is negative (unset)."""
    return None if timestamp_ms < 0 else iso_timestamp(timestamp_ms / 1000)


def _columns() -> Sequence[Column[TopicProducer]]:
    """Return the columns. The table has a row per producer, and CSV a row per producer and partition."""
    return (
        Column("PRODUCER", "producer_id", lambda row: str(row.id), place=Place.FIRST, is_right=True),
        Column(
            "TRANSACTIONAL ID",
            "transactional_id",
            lambda row: "-" if row.transaction is None else safe(row.transaction.transactional_id),
        ),
        *csv_only("partition"),
        Column("EPOCH", "epoch", lambda row: str(row.epoch), place=Place.FIRST, is_right=True),
        *csv_only("last_sequence"),
        Column("PARTITIONS", "partitions", lambda row: str(len(row.on)), in_csv=False, is_right=True),
        Column("LAST WRITE", "last_write", lambda row: _format_timestamp(row.last_write_ms) or "-"),
        Column("OPEN TRANSACTION", "transaction_state", format_open_transactions, in_csv=False),
        *csv_only("open_since_offset", "transaction_status"),
    )


def format_open_transactions(one: TopicProducer) -> str:
    """Format a producer's open transactions as partitions with their first open offsets, grouped by status.

    For example: `live on partition 0 from offset 1,234, partition 3 from offset 77`.
    """
    texts = (
        f"{status} on {describe_open_offsets(offsets)}" for status, offsets in one.open_by_status.items()
    )
    return "; ".join(texts) or "-"
