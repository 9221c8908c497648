"""One example of each kind of change, for the guards. A kind without an example fails `test_guard_matrix`."""

from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, replace
from pathlib import Path
from uuid import uuid4

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.add_voter import AddVoter
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import AlterConfigs
from ktui.adapters.changes.operations.balance import BalanceDisks
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.operations.delete_connector import DeleteConnector
from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.operations.delete_groups import DeleteGroups
from ktui.adapters.changes.operations.delete_quota import DeleteQuota
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_schema import DeleteSchema
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.operations.delete_user import DeleteUser
from ktui.adapters.changes.operations.edit_connector import EditConnector
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.elect_unclean import ElectUnclean
from ktui.adapters.changes.operations.fence_producer import FenceProducer
from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgrade
from ktui.adapters.changes.operations.pause_connector import PauseConnector
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.operations.register_schema import RegisterSchema
from ktui.adapters.changes.operations.remove_voter import RemoveVoter
from ktui.adapters.changes.operations.reset_connector_offsets import ResetConnectorOffsets
from ktui.adapters.changes.operations.restart_connector import RestartConnector
from ktui.adapters.changes.operations.resume_balance import ResumeBalance
from ktui.adapters.changes.operations.resume_connector import ResumeConnector
from ktui.adapters.changes.operations.set_compatibility import SetCompatibility
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.changes.operations.set_log_level import SetLogLevel
from ktui.adapters.changes.operations.set_quota import SetQuota
from ktui.adapters.changes.operations.set_user import SetUser
from ktui.adapters.changes.operations.stop_connector import StopConnector
from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal, MoveState
from ktui.adapters.changes.reassignments.batched.journal_format import encode_journal, encode_moves
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.connectors.offsets import parse_offsets
from ktui.adapters.partitions.model import Move, PlacementPlan
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from tests.adapters.changes.fake_registry import FakeRegistry
from tests.adapters.changes.fake_worker import FakeWorker
from tests.adapters.changes.scenarios import (
    DLQ,
    READ,
    with_combined_nodes,
    with_dead_letters,
    with_groups,
    with_offline_orders,
    with_orders,
    with_quorum,
    with_quotas,
    with_transactions,
    with_users,
)
from tests.support.backups import FORMAT_1
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import NEW

INTERNAL = "__consumer_offsets"


def _no_setup(cluster: SimulatedCluster) -> None:
    del cluster


def _moving(cluster: SimulatedCluster) -> None:
    with_orders(cluster)
    cluster.put("orders", ((1, 2), (2, 3)), leaders=(2, 2))
    cluster.put(INTERNAL, ((1, 2),))
    cluster.fill()
    cluster.moving = {("orders", 0): ((3,), (1,)), (INTERNAL, 0): ((3,), (1,))}


def _throttled(cluster: SimulatedCluster) -> None:
    with_orders(cluster)
    cluster.broker_configs = {"1": {"leader.replication.throttled.rate": "1000"}}


def _two_groups(cluster: SimulatedCluster) -> None:
    with_groups(cluster)
    cluster.groups["audit"] = dict(cluster.groups["billing"])


def _restorable(cluster: SimulatedCluster) -> None:
    cluster.configs |= {"orders": {"retention.ms": "-1"}}
    cluster.put("orders", ((1,),) * 3)


def _alter_retention(*names: str) -> AlterConfigs:
    return AlterConfigs(tuple(AlterConfig(ConfigOwner.topic(name), {"retention.ms": "5"}) for name in names))


CONNECT = FakeWorker()
CONFIG = {"connector.class": Secret("S3Sink"), "password": Secret("hunter2")}
REGISTRY = FakeRegistry()


def _connector(state: str | None) -> Callable[[SimulatedCluster], None]:
    def prepare(cluster: SimulatedCluster) -> None:
        CONNECT.reset_for(cluster, state)

    return prepare


MOVES = (Move(("orders", 0), (1, 2), (2, 3), 1_000),)
JOURNAL = MoveJournal.create(Path(), "cluster-a", MOVES, BatchSettings(5_000_000))
"""A run that is saved when it is first opened. Each example that uses it resets it to a directory of its own."""


def _balanceable(cluster: SimulatedCluster) -> None:
    with_orders(cluster)
    cluster.disk_bytes = 1_000_000


def _unfinished_balance(cluster: SimulatedCluster) -> None:
    _balanceable(cluster)
    directory = default_state_directory() / uuid4().hex
    vars(JOURNAL).update(vars(MoveJournal.create(directory, cluster.cluster_id, MOVES, JOURNAL.settings)))


def _started_balance(cluster: SimulatedCluster) -> None:
    _unfinished_balance(cluster)
    cluster.moving = {("orders", 0): ((3,), (1,))}
    JOURNAL.set_state(("orders", 0), MoveState.RUNNING)
    JOURNAL.path.parent.mkdir(parents=True)
    JOURNAL.path.write_bytes(encode_journal(JOURNAL, encode_moves(MOVES)))


@dataclass(frozen=True)
class Example:
    """A change that passes every guard, and the cluster that it applies to."""

    change: Change
    prepare: Callable[[SimulatedCluster], object] = with_orders
    internal: Change | None = None
    """The same change on an internal topic, if the change concerns topics."""
    modes: tuple[Mode, ...] = (Mode.KRAFT, Mode.ZOOKEEPER)


class Given:
    """A record source that yields the same records on every iteration."""

    def __init__(self, *records: NewRecord | None) -> None:
        self._records = records

    async def __aiter__(self) -> AsyncIterator[NewRecords | None]:
        for record in self._records:
            yield NewRecords.of([record]) if isinstance(record, NewRecord) else record


EXAMPLES: dict[str, Example] = {
    "create-topic": Example(CreateTopic("orders", 1, 1), _no_setup, CreateTopic(INTERNAL, 1, 1)),
    "delete-topic": Example(DeleteTopic("orders"), internal=DeleteTopic(INTERNAL)),
    "delete-topics": Example(
        DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))),
        internal=DeleteTopics((DeleteTopic("orders"), DeleteTopic(INTERNAL))),
    ),
    "restore-topic": Example(RestoreTopic(FORMAT_1, "orders"), _restorable, RestoreTopic(FORMAT_1, INTERNAL)),
    "add-partitions": Example(AddPartitions("orders", 3), internal=AddPartitions(INTERNAL, 3)),
    "alter-config": Example(
        AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}),
        internal=AlterConfig(ConfigOwner.topic(INTERNAL), {"retention.ms": "5"}),
    ),
    "alter-configs": Example(
        _alter_retention("orders", "others"), internal=_alter_retention("orders", INTERNAL)
    ),
    "delete-records": Example(DeleteRecords("orders", 5), internal=DeleteRecords(INTERNAL, 5)),
    "elect-leaders": Example(ElectLeaders({"orders": (0,)}), _moving, ElectLeaders({INTERNAL: (0,)})),
    "elect-unclean": Example(
        ElectUnclean("orders"), with_offline_orders, ElectUnclean("__transaction_state")
    ),
    "set-log-level": Example(SetLogLevel(1, "kafka.log", "DEBUG"), _no_setup),
    "reassign": Example(Reassign({("orders", 0): (2, 3)}), internal=Reassign({(INTERNAL, 0): (2, 3)})),
    "cancel-reassignment": Example(
        CancelReassignment({"orders": (0,)}), _moving, CancelReassignment({INTERNAL: (0,)})
    ),
    "balance-disks": Example(BalanceDisks(placement=PlacementPlan(MOVES, ())), _balanceable),
    "resume-balance": Example(ResumeBalance(journal=JOURNAL), _unfinished_balance),
    "cancel-balance": Example(CancelBalance(JOURNAL), _started_balance),
    "clear-throttle": Example(ClearThrottle(), _throttled),
    "reset-offsets": Example(ResetOffsets("billing", ResetTarget.EARLIEST), with_groups),
    "delete-group": Example(DeleteGroup("billing"), with_groups),
    "delete-groups": Example(DeleteGroups((DeleteGroup("billing"), DeleteGroup("audit"))), _two_groups),
    "delete-group-offsets": Example(DeleteGroupOffsets("billing", ("orders",)), with_groups),
    "abort-transaction": Example(
        AbortTransaction("orders", 0, 12), with_transactions, AbortTransaction(INTERNAL, 0, 3)
    ),
    "fence-producer": Example(FenceProducer("payer"), with_transactions),
    "create-acls": Example(CreateAcls((replace(READ, operation="Write"),)), with_groups),
    "delete-acls": Example(DeleteAcls((READ,)), with_groups),
    "set-quota": Example(SetQuota({"user": "alice"}, {"consumer_byte_rate": 5e6}), with_quotas),
    "delete-quota": Example(DeleteQuota({"user": "alice"}), with_quotas),
    "set-user": Example(SetUser("bob", password=Secret(NEW)), with_users),
    "delete-user": Example(DeleteUser("ann"), with_users),
    "unregister-broker": Example(UnregisterBroker(9), modes=(Mode.KRAFT,)),
    "add-voter": Example(AddVoter(104), with_quorum, modes=(Mode.KRAFT,)),
    "remove-voter": Example(RemoveVoter(103), with_quorum, modes=(Mode.KRAFT,)),
    "finalize-upgrade": Example(FinalizeUpgrade("4.4"), with_combined_nodes, modes=(Mode.KRAFT,)),
    "restart-connector": Example(RestartConnector(CONNECT, "to-s3"), _connector("FAILED")),
    "pause-connector": Example(PauseConnector(CONNECT, "to-s3"), _connector("RUNNING")),
    "resume-connector": Example(ResumeConnector(CONNECT, "to-s3"), _connector("PAUSED")),
    "stop-connector": Example(StopConnector(CONNECT, "to-s3"), _connector("RUNNING")),
    "delete-connector": Example(DeleteConnector(CONNECT, "to-s3"), _connector("RUNNING")),
    "create-connector": Example(CreateConnector(CONNECT, "to-s3", CONFIG), _connector(None)),
    "edit-connector": Example(
        EditConnector(CONNECT, "to-s3", {"topics": Secret("a")}), _connector("RUNNING")
    ),
    "set-connector-offsets": Example(
        SetConnectorOffsets(CONNECT, "to-s3", tuple(parse_offsets(["orders:0=7"]))), _connector("STOPPED")
    ),
    "reset-connector-offsets": Example(ResetConnectorOffsets(CONNECT, "to-s3"), _connector("STOPPED")),
    "register-schema": Example(
        RegisterSchema(REGISTRY, "orders-value", "order.avsc", '"bytes"', "AVRO"), REGISTRY.reset_for
    ),
    "set-compatibility": Example(SetCompatibility(REGISTRY, "orders-value", "FULL"), REGISTRY.reset_for),
    "delete-schema": Example(DeleteSchema(REGISTRY, "orders-value", for_good=True), REGISTRY.reset_for),
    "send-back": Example(
        SendBack(DLQ, rate=8, to="orders", wait_s=0), with_dead_letters, SendBack(DLQ, to=INTERNAL)
    ),
    "produce": Example(
        Produce("orders", Given(NewRecord(b"v", partition=0))),
        internal=Produce("__consumer_offsets", Given(NewRecord(b"v"))),
    ),
}
