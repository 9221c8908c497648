"""The implementation of `ktui topic producers`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.topic_producers import TopicProducer, TopicProducers, fetch_topic_producers
from ktui.tui.cli.cluster.status_json import fault_documents, iso_timestamp
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.printing import print_json, print_lines, print_read_failures
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.open_transactions import describe_open_offsets
from ktui.tui.text.sanitise import safe

_TITLES = ("PRODUCER", "EPOCH", "TRANSACTIONAL ID", "PARTITIONS", "LAST WRITE", "OPEN TRANSACTION")
_CSV_COLUMNS: Final = (
    "producer_id", "transactional_id", "partition", "epoch", "last_sequence", "last_write", "open_since_offset",
    "transaction_status",
)  # fmt: skip


async def list_producers(target: ConnectionConfig, name: str, *, as_json: bool, as_csv: bool = False) -> int:
    """Print a topic's producers and their open transactions, and return the exit code.

    Brokers do not track producers that have no producer ID.
    """
    async with open_cluster(target) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        topic = snapshot.topics.get(name)
        if topic is None:
            from ktui.tui.cli.missing_names import missing_messages

            for message in missing_messages("Topic", [name], [known.name for known in snapshot.topics]):
                print_error(message)
            return ExitCode.REFUSED
        brokers = [broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING]
        result = await fetch_topic_producers(cluster.pool, topic, brokers, timeout_s=target.timeout_s)
    if as_json:
        print_json(producers_document(name, result))
        return ExitCode.DONE
    if as_csv:
        producers = producers_document(name, result)["producers"]
        print_csv(_CSV_COLUMNS, (producer | on for producer in producers for on in producer["partitions"]))
    elif result.producers:
        print_lines(_producer_table_lines(result))
    else:
        print_error(
            "No idempotent producers have written to this topic recently. Brokers do not track other producers."
        )
    print_read_failures(result.faults)
    return ExitCode.DONE


def producers_document(name: str, producers: TopicProducers) -> dict[str, Any]:
    """Return a topic's producers and any read failures as a JSON document. Unknown values are null."""
    return {
        "topic": name,
        "producers": [_producer_document(producer) for producer in producers.producers],
        "faults": fault_documents(producers.faults),
    }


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


def _producer_table_lines(result: TopicProducers) -> Iterator[str]:
    """Return the lines of a table with one row per producer."""
    rows = [
        (
            str(producer.id),
            str(producer.epoch),
            "-" if producer.transaction is None else safe(producer.transaction.transactional_id),
            str(len(producer.on)),
            _format_timestamp(producer.last_write_ms) or "-",
            format_open_transactions(producer),
        )
        for producer in result.producers
    ]
    return table_lines(_TITLES, rows, right=("PRODUCER", "EPOCH", "PARTITIONS"))


def format_open_transactions(one: TopicProducer) -> str:
    """Format a producer's open transactions as partitions with their first open offsets, grouped by status.

    For example: `live on partition 0 from offset 1,234, partition 3 from offset 77`.
    """
    texts = (
        f"{status} on {describe_open_offsets(offsets)}" for status, offsets in one.open_by_status.items()
    )
    return "; ".join(texts) or "-"
