"""The columns of `ktui topic list`."""

from collections.abc import Mapping

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import summarize_topic
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.keys import BytesRate, MeasuredRate, RateMethod
from ktui.tui.cells.byte_rates import bytes_cell
from ktui.tui.cli.reports.report import Column, Place, csv_only
from ktui.tui.cli.status.partition_table import state_rank
from ktui.tui.text.formats import UNKNOWN, number, rate, size
from ktui.tui.text.partition_states import topic_health_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics.page.deletion_status import describe_deletion
from ktui.widgets.text.cells import TextRun, Tone, plain


def list_columns(snapshot: ClusterSnapshot, rates: Mapping[str, MeasuredRate] | None) -> list[Column[Topic]]:
    """Return the columns of the topic list, including rates if they were measured."""
    stalls = Stalls.from_snapshot(snapshot)
    sizes = snapshot.sizes.by_topic
    return [
        Column("TOPIC", "name", lambda topic: safe(topic.name)),
        *csv_only("id", "internal"),
        Column(
            "PARTITIONS",
            "partitions",
            lambda topic: str(topic.partition_count),
            is_right=True,
            drop_order=4,
            is_greatest_first=True,
        ),
        Column(
            "RF",
            "replication_factor",
            lambda topic: str(topic.replica_counts or UNKNOWN),
            is_right=True,
            drop_order=2,
        ),
        Column(
            "MIN ISR", "min_isr", lambda topic: number(topic.settings.min_isr), is_right=True, drop_order=1
        ),
        Column(
            "SIZE",
            "size_bytes",
            lambda topic: size(sizes.get(topic.name)),
            is_right=True,
            drop_order=5,
            is_greatest_first=True,
        ),
        Column(
            "HEALTH",
            "health",
            lambda topic: health_label(topic, snapshot, stalls),
            place=Place.LAST,
            sort_key=lambda topic: state_rank(summarize_topic(topic, stalls).state),
        ),
        *(() if rates is None else _rate_columns(rates)),
    ]


def _rate_columns(rates: Mapping[str, MeasuredRate]) -> list[Column[Topic]]:
    """Return the message rate and the byte rate, each of which is unknown if it was not measured."""

    def messages_text(topic: Topic) -> str:
        measured = rates.get(topic.name)
        return UNKNOWN if measured is None else rate(measured.messages_per_s)

    def bytes_text(topic: Topic) -> str:
        if (measured := rates.get(topic.name)) is None:
            return UNKNOWN
        amount = measured.bytes_per_s
        # One measurement does not say whether a log shrank meanwhile, so it is always marked as an estimate.
        method = RateMethod.RECORD_SIZE
        return plain(bytes_cell(None if amount is None else BytesRate(amount, method)))

    return [
        Column("MSG/S", "rates.messages_per_s", messages_text, is_right=True, is_greatest_first=True),
        Column(
            "BYTES/S", "rates.bytes_per_s", bytes_text, is_right=True, drop_order=3, is_greatest_first=True
        ),
        *csv_only("rates.method"),
    ]


def health_label(topic: Topic, snapshot: ClusterSnapshot, stalls: Stalls | None) -> TextRun:
    """Return a topic's health as styled text, or its deletion status if it is being deleted."""
    return (
        TextRun(describe_deletion(topic, snapshot), Tone.WARN)
        if topic.is_deleting
        else topic_health_text(topic, stalls, has_more_brokers=len(snapshot.brokers) > 1)
    )
