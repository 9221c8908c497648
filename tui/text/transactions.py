"""The wording of open transactions that the console, the command line and alerts share."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.transactions.model import PartitionTransaction

_MAX_NAMED_GROUPS: Final = 3


def verdict_reason(transaction: PartitionTransaction) -> str:
    """Return the evidence for a transaction's verdict, or the reason why it is unknown. The text is not sanitised."""
    coordinator = transaction.transaction
    match transaction.status:
        case TransactionStatus.LIVE:
            return "its coordinator lists it as ongoing"
        case TransactionStatus.COMPLETING:
            state = "" if coordinator is None else f" ({coordinator.state})"
            return f"its coordinator has decided the outcome{state}, but has not written the marker yet"
        case TransactionStatus.HANGING if coordinator is None:
            return "no transaction coordinator knows its producer"
        case TransactionStatus.HANGING:
            return "its coordinator does not list this partition"
        case TransactionStatus.UNKNOWN:
            return transaction.verdict.reason or ""


def format_transactional_id(transaction: PartitionTransaction) -> str:
    """Format the transactional ID, which is `-` if it has expired and `?` if it is unknown."""
    if transaction.transactional_id is not None:
        return safe(transaction.transactional_id)
    return "-" if transaction.status is TransactionStatus.HANGING else "?"


def format_groups(groups: Sequence[str] | None, limit: int = _MAX_NAMED_GROUPS) -> str:
    """Format the first few group names and count the rest. The result is `-` for none and `?` if they are unknown."""
    if not groups:
        return "?" if groups is None else "-"
    more = and_more(len(groups) - limit)
    return ", ".join(map(safe, groups[:limit])) + more


def abort_command(topic: str, partition: int | None, start_offset: int | None) -> str:
    """Return the command that aborts a hanging transaction, after checking it and asking for confirmation."""
    where = ("--partition", str(partition), "--start-offset", str(start_offset))
    return safe(suggest("transaction", "abort", Positional(topic), *where))


def fence_command(transactional_id: str) -> str:
    """Return the command that fences a producer, after asking for confirmation."""
    return safe(suggest("transaction", "fence", Positional(transactional_id)))
