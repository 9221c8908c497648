"""The screen, commands and required permissions for open transactions."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.problems.model import TRANSACTION_KINDS, ProblemKind
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.frozen import frozen
from ktui.tui.actions.command import FILTER, Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, Selection
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.acls.model import ResourceKind
lazy from ktui.adapters.client.protocol.acl_operation import AclOperation
lazy from ktui.adapters.live.state_publisher import ClusterState
lazy from ktui.adapters.transactions.model import PartitionTransaction
lazy from ktui.tui.actions.required_permissions import READ_TOPIC, DataAccess, RequiredPermission
lazy from ktui.tui.views.transactions.view import TransactionsView


@frozen
class SelectedTransaction(Resource):
    """The transaction under the cursor, or one that the user named by its transactional ID."""

    kind = "transaction"
    transactional_id: str | None
    topic: str | None = None
    partition: int | None = None
    start_offset: int | None = None

    @staticmethod
    def from_scan(transaction: PartitionTransaction) -> SelectedTransaction:
        """Create the resource for a transaction that a scan found."""
        return SelectedTransaction(
            transaction.transactional_id, *transaction.topic_partition, transaction.start_offset
        )

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the known fields for aborting the transaction or fencing its producer."""
        names = ("transactional_id", "topic", "partition", "start_offset")
        return {name: value for name in names if (value := getattr(self, name)) is not None}


def _hanging_transaction(partition: str, state: ClusterState) -> SelectedTransaction | None:
    """Return the oldest hanging transaction on a partition such as `orders-0`, or None if it has none."""
    hanging = state.transactions.with_status(TransactionStatus.HANGING)
    return next((SelectedTransaction.from_scan(t) for t in hanging if t.partition_name == partition), None)


def blocking_transaction(group: str, state: ClusterState) -> SelectedTransaction | None:
    """Return the live transaction that a group waits for, or None if no scan has found one."""
    live = (t for t in state.transactions.with_status(TransactionStatus.LIVE) if t.topic != OFFSETS_TOPIC)
    return next((SelectedTransaction.from_scan(t) for t in live if group in (t.groups or ())), None)


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to find open transactions and to get a verdict on them."""
    describe_id = RequiredPermission(AclOperation.DESCRIBE, ResourceKind.TRANSACTIONAL_ID)
    return (
        DataAccess("whether an open transaction is hanging", (READ_TOPIC, describe_id), "transactions",
             ("transaction list",),
             without="the verdict is unknown. It also needs Describe on `__transaction_state` and, if the "
             "transactional ID has expired, Describe on Cluster"),
    )  # fmt: skip


_ID: Final = Argument(
    "TRANSACTIONAL_ID", "a transactional ID", about=lambda name: Selection(resource=SelectedTransaction(name))
)

RESOURCE_TYPE: Final = ResourceType(
    "transaction",
    (
        Screen("transactions", lambda: TransactionsView, "", "list open and hanging transactions",
               ("topics", "transactions"), title="transactions", argument=FILTER, in_replay=False,
               problems=(*TRANSACTION_KINDS, ProblemKind.OPEN_TRANSACTION),
               keywords="txn, open transactions, hanging transactions, find hanging, stuck transaction, "
               "last stable offset, lso, read committed, exactly once, eos"),
    ),
    (
        Command("abort-transaction", "H", "abort transaction", "abort the hanging transaction", HelpGroup.CHANGING,
                aliases=("abort-transaction",), operation="abort-transaction", is_remedy=True, is_local=True,
                needs_selection=True,
                where=CommandLocation("transactions", "Select a hanging transaction"),
                keywords="abort txn, abort marker"),
        Command("fence-producer", "ctrl+k", "fence producer", "abort a live transaction and fence its producer",
                HelpGroup.CHANGING, shown="^k", aliases=("fence-producer",), argument=_ID, operation="fence-producer",
                is_local=True, where=CommandLocation("transactions", "Select a live transaction"),
                keywords="terminate transaction, zombie producer"),
    ),
    _read_access,
    page=ScreenName.TRANSACTIONS,
    find_resource=_hanging_transaction,
)  # fmt: skip
