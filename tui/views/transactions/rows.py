"""The rows of the transaction table, and the details of the selected transaction."""

from collections.abc import Callable, Hashable, Iterator
from typing import Final

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.formats import counted
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.names import names_or_count
from ktui.tui.cells.values import text_cell
from ktui.tui.text.formats import age, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.transactions import format_groups, format_transactional_id, verdict_reason
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone

TONES: Final = {
    TransactionStatus.HANGING: Tone.BAD,
    TransactionStatus.UNKNOWN: Tone.WARN,
    TransactionStatus.COMPLETING: Tone.NORMAL,
    TransactionStatus.LIVE: Tone.NORMAL,
}
_MAX_GROUPS_IN_DETAILS: Final = 10


def row_key(transaction: PartitionTransaction) -> Hashable:
    """Return the key of a row, which stays the same while a producer runs one transaction after another."""
    return transaction.topic, transaction.partition, transaction.producer_id


def search_text(transaction: PartitionTransaction) -> str:
    """Return the text that the filter is matched against."""
    names = (
        transaction.partition_name,
        transaction.status,
        transaction.transactional_id,
        *(transaction.groups or ()),
    )
    return " ".join(filter(None, names))


def _groups_cell(transaction: PartitionTransaction, _: float) -> Cell:
    groups = transaction.groups
    names = TextRun(
        format_groups(groups), Tone.NORMAL if groups else Tone.MUTED, value=" ".join(groups or ()) or None
    )
    return names_or_count(names, groups or (), "group")


def _age_cell(transaction: PartitionTransaction, now: float) -> TextRun:
    """Format the age by the coordinator's start time, or else as a minimum by how long ktui has seen it."""
    since = transaction.started_at or transaction.first_seen
    if since is None:
        return TextRun("?", Tone.MUTED)
    seconds = max(0.0, now - since)
    return TextRun(f"{'' if transaction.started_at else '>'}{age(seconds)}", value=round(seconds))


TABLE: Final[Columns[PartitionTransaction, float]] = Columns(
    Column(
        ColumnSpec("partition", "PARTITION", 24, grow=True, min_width=16, holds_names=True),
        lambda each, _: text_cell(each.partition_name),
    ),
    Column(
        ColumnSpec("verdict", "VERDICT", 10, holds_status=True),
        lambda each, _: TextRun(str(each.status), TONES[each.status]),
        terms=(
            ("hanging", "no coordinator will end it, so it must be aborted"),
            ("live", "its producer can still commit it"),
            ("completing", "the coordinator is writing its markers"),
            ("unknown", "the evidence is incomplete, and it may be live"),
        ),
    ),
    Column(
        ColumnSpec("open", "OPEN FOR", 9, Align.RIGHT, unit="seconds"),
        _age_cell,
        terms=((">5m", "open for at least as long as ktui has seen it"),),
    ),
    Column(
        ColumnSpec("held", "HELD BACK", 11, Align.RIGHT),
        lambda each, _: TextRun(number(each.held_back)),
        help="offsets that read_committed consumers cannot read",
    ),
    Column(ColumnSpec("groups", "WAITING GROUPS", 24, grow=True, min_width=15), _groups_cell),
    Column(
        ColumnSpec("transactional", "TRANSACTIONAL ID", 24, grow=True, min_width=17, rank=1),
        lambda each, _: TextRun(format_transactional_id(each), value=each.transactional_id),
    ),
    Column(
        ColumnSpec("start", "START OFFSET", 14, Align.RIGHT, rank=2),
        lambda each, _: TextRun(number(each.start_offset), Tone.MUTED),
    ),
    Column(
        ColumnSpec("producer", "PRODUCER", 10, Align.RIGHT, rank=3),
        lambda each, _: TextRun("?" if each.producer_id is None else str(each.producer_id), Tone.MUTED),
    ),
)
"""The context is the current time."""


def transaction_row(transaction: PartitionTransaction, now: float) -> Row:
    """Build the row of one transaction on one partition."""
    return Row(row_key(transaction), TABLE.cells(transaction, now))


def detail_lines(transaction: PartitionTransaction, key: Callable[[str], str], now: float) -> Iterator[Line]:
    """Yield the evidence for a transaction's verdict, its producer, its impact and the next step."""
    reason = safe(verdict_reason(transaction))
    yield _labelled(
        "Verdict", TextRun(str(transaction.status), TONES[transaction.status]), TextRun(f": {reason}")
    )
    if transaction.producer_id is not None:
        name = "" if transaction.transactional_id is None else f" ({safe(transaction.transactional_id)})"
        start = (
            "" if transaction.start_offset is None else f", since offset {number(transaction.start_offset)}"
        )
        yield _labelled("Producer", TextRun(f"{transaction.producer_id}{name}{start}"))
    yield _labelled("Impact", TextRun(_describe_impact(transaction)))
    if transaction.groups:
        yield _labelled("Groups", TextRun(format_groups(transaction.groups, _MAX_GROUPS_IN_DETAILS)))
    yield _labelled("Next", *_next_step(transaction, key, now))


def _labelled(label: str, *runs: TextRun) -> Line:
    return (TextRun(f"{label:<10}", Tone.TITLE), *runs)


def _describe_impact(transaction: PartitionTransaction) -> str:
    """Describe what the transaction blocks while it is open."""
    if transaction.topic == OFFSETS_TOPIC:
        return "groups with offsets in it cannot resume consuming, and compaction stops here"
    if transaction.held_back is None:
        return "unknown, because the partition's offsets cannot be read"
    return f"read_committed consumers cannot read {counted(transaction.held_back, 'offset')}"


def _next_step(transaction: PartitionTransaction, key: Callable[[str], str], now: float) -> Line:
    """Return the advice for a transaction's status. Only a hanging one may be aborted on its own."""
    match transaction.status:
        case TransactionStatus.HANGING:
            return (TextRun("press "), TextRun(key("abort-transaction"), Tone.KEY), TextRun(" to abort it"))
        case TransactionStatus.LIVE:
            wait = TextRun(f"wait{_describe_timeout(transaction, now)}, or press ")
            return (wait, TextRun(key("fence-producer"), Tone.KEY), TextRun(" to fence its producer"))
        case TransactionStatus.COMPLETING:
            return (
                TextRun("if this lasts, check that the partition has a leader and enough in-sync replicas"),
            )
        case TransactionStatus.UNKNOWN:
            return (TextRun("do not abort it with other tools, because it may be live"),)


def _describe_timeout(transaction: PartitionTransaction, now: float) -> str:
    """Return a phrase that says when a live transaction times out, or an empty string if that is unknown or past."""
    if transaction.transaction is None or transaction.started_at is None:
        return ""
    left_s = transaction.started_at + transaction.transaction.timeout_s - now
    return f" (it times out in {age(left_s)})" if left_s > 0 else ""
