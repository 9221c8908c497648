"""The harmful changes to partitions, configs, quotas, offsets and ACLs."""

import asyncio
import time
from collections.abc import Callable, Mapping
from typing import Final

from ktui.adapters.acls.model import CLUSTER_NAME, AclEntry
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import AlterConfigs
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.operations.set_quota import SetQuota
from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal, MoveState
from ktui.adapters.changes.reassignments.batched.journal_format import encode_journal, encode_moves
from ktui.adapters.changes.topic_spec import CreateTopic, parse_configs
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import MIN_ISR, Mode
from ktui.adapters.partitions.model import Move
from tests.adapters.changes.groups.sample_commits import log_commits
from tests.adapters.changes.scenarios import DOWN
from tests.adapters.changes.unmeasured.failing_reads import Failure
from tests.adapters.changes.unmeasured.row import Row, Stage
from tests.support.clusters.simulated.acls import CALLER
from tests.support.clusters.simulated.configs import DAY_MS
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.transactions import CoordinatorState

KEY: Final = ("orders", 0)
ORDERS: Final = ConfigOwner.topic("orders")
ALL: Final = ConfigOwner.all_brokers()
UNCLEAN: Final = "unclean.leader.election.enable"
GIB: Final = 1 << 30


def orders(
    stage: Stage, replicas: tuple[int, ...] = (1, 2), isr: tuple[int, ...] | None = None, records: int = 10
) -> SimulatedPartition:
    """Create `orders` with one partition of records that are five days old. It is offline without a live ISR."""
    cluster = stage.cluster
    cluster.record_bytes = 1000
    cluster.fenced.add(DOWN)
    (log,) = cluster.put("orders", (replicas,))
    log.isr = replicas if isr is None else isr
    log.leader = next((broker for broker in log.isr if broker in cluster.brokers), -1)
    if records:
        log.append_at(*[int(time.time() * 1000) - 5 * DAY_MS] * records)
    return log


def grow_compacted(stage: Stage) -> Change:
    orders(stage)
    stage.cluster.configs["orders"]["cleanup.policy"] = "compact" if stage.is_harmful else "delete"
    return AddPartitions("orders", 2)


def grow_moving(stage: Stage) -> Change:
    orders(stage, (1, 2, 3 if stage.is_harmful else DOWN), (1, 2), records=0)
    stage.cluster.moving = {KEY: ((3,), (2,))} if stage.is_harmful else {}
    return AddPartitions("orders", 2)


def copy_unthrottled(stage: Stage) -> Change:
    orders(stage, records=10).size = 11 * GIB if stage.is_harmful else 10_000
    stage.cluster.configs["orders"]["max.message.bytes"] = str(2 * GIB - 1 if stage.is_harmful else 1_000_000)
    return Reassign({KEY: (1, 3)}, waits=False)


def move_offline(stage: Stage) -> Change:
    orders(stage, (DOWN, 1), (DOWN,))
    stage.cluster.configs["orders"][UNCLEAN] = str(stage.is_harmful).lower()
    return Reassign({KEY: (1, 2)}, waits=False)


def drop_replicas(stage: Stage) -> Change:
    stage.cluster.release = "3.6"
    orders(stage, (1, 2, 3))
    stage.cluster.configs["orders"][MIN_ISR] = "3" if stage.is_harmful else "2"
    return Reassign({KEY: (1, 2)}, waits=False)


def replacing(harmful: tuple[int, ...]) -> Callable[[Stage], Change]:
    def prepare(stage: Stage) -> Change:
        orders(stage, (1, 3, 2), (1, 2))
        stage.cluster.moving = {KEY: ((3,), (2,))}
        return Reassign({KEY: harmful if stage.is_harmful else (2, 3)}, waits=False)

    return prepare


def replace_only_current_replica(stage: Stage) -> Change:
    stage.cluster.mode = Mode.ZOOKEEPER
    orders(stage, (3, DOWN), (3,))
    stage.cluster.moving = {KEY: ((3,), (DOWN,))}
    return Reassign({KEY: (2,) if stage.is_harmful else (3, 2)}, waits=False)


def cancel(stage: Stage) -> Change:
    orders(stage, (1, 2, 3), (1, 3))
    stage.cluster.moving = {KEY: ((3,), ())}
    stage.cluster.configs["orders"][MIN_ISR] = "2" if stage.is_harmful else "1"
    return CancelReassignment({"orders": (0,)})


def cancel_uncleanly(stage: Stage) -> Change:
    orders(stage, (1, 2, 3), (3,) if stage.is_harmful else (1, 2))
    stage.cluster.moving = {KEY: ((3,), ())}
    stage.cluster.configs["orders"][UNCLEAN] = "true"
    return CancelReassignment({"orders": (0,)})


def cancel_balance(stage: Stage) -> Change:
    cancel(stage)
    moves = [Move(KEY, (1, 2), (1, 2, 3), 1)]
    journal = MoveJournal.create(stage.directory, stage.cluster.cluster_id, moves, BatchSettings(None))
    journal.set_state(KEY, MoveState.RUNNING)
    journal.path.parent.mkdir(parents=True)
    journal.path.write_bytes(encode_journal(journal, encode_moves(moves)))
    return CancelBalance(journal)


def unregister(stage: Stage) -> Change:
    orders(stage, (1, 8, DOWN), ()).eligible = (DOWN,) if stage.is_harmful else (8, DOWN)
    return UnregisterBroker(DOWN)


def setting(
    owner: ConfigOwner, key: str, harmful: object, harmless: object, isr: tuple[int, ...] = (1, 2)
) -> Callable[[Stage], Change]:
    def prepare(stage: Stage) -> Change:
        orders(stage, (1, 2, DOWN), isr)
        stage.cluster.properties["advertised.listeners"] = "INTERNAL://a:1,EXTERNAL://a:2"
        return AlterConfig(owner, {key: str(harmful if stage.is_harmful else harmless)})

    return prepare


def reverting(
    key: str, own: str, harmful: Mapping[str, str], isr: tuple[int, ...]
) -> Callable[[Stage], Change]:
    def prepare(stage: Stage) -> Change:
        orders(stage, (1, 2, DOWN), isr)
        stage.cluster.configs["orders"][key] = own
        stage.cluster.properties |= harmful if stage.is_harmful else {}
        return AlterConfig(ORDERS, {}, (key,))

    return prepare


def erase_eligible_leaders(stage: Stage) -> Change:
    orders(stage, (1, DOWN), () if stage.is_harmful else (1,)).eligible = (DOWN,)
    stage.cluster.configs["orders"][MIN_ISR] = "2"
    return AlterConfig(ORDERS, {MIN_ISR: "1"})


def misspell(stage: Stage) -> Change:
    return AlterConfig(
        ConfigOwner.broker(1), {"max.conections" if stage.is_harmful else "max.connections": "999"}
    )


def shorten_several(stage: Stage) -> Change:
    change = setting(ORDERS, "retention.ms", DAY_MS, 6 * DAY_MS)(stage)
    stage.cluster.create("others")
    return AlterConfigs((AlterConfig(ConfigOwner.topic("others"), change.sets), change))


def set_quota(stage: Stage) -> Change:
    return SetQuota({"user": "app"}, {"producer_byte_rate": 20.0 if stage.is_harmful else 2e7})


def purge(stage: Stage) -> Change:
    log = orders(stage, records=0)
    if stage.is_harmful:
        log.append_at(int(time.time() * 1000))
    return AlterConfig(ORDERS, parse_configs(["retention.ms=30s"]))


def create_below_min_isr(stage: Stage) -> Change:
    stage.cluster.release = "3.6"
    stage.cluster.properties["default.replication.factor"] = "1" if stage.is_harmful else "3"
    return CreateTopic("orders", 1, None, {MIN_ISR: "2"})


def with_job(stage: Stage) -> None:
    orders(stage)
    stage.cluster.groups = {"job": {KEY: 4}}


def reset_past_end(stage: Stage) -> Change:
    with_job(stage)
    log_commits(stage.cluster, "job", KEY, ())
    return ResetOffsets("job", ResetTarget.OFFSET, 455 if stage.is_harmful else 5)


def reset_beside_consumer(stage: Stage) -> Change:
    with_job(stage)
    cluster = stage.cluster
    log_commits(cluster, "job", KEY, (180, 120, 60, 0), "" if stage.is_harmful else "ktui")
    if stage.is_harmful:  # The next commit comes soon after the reset.
        loop = asyncio.get_running_loop()
        cluster.on_change = lambda: loop.call_later(1, cluster.groups["job"].update, {KEY: 4})
    return ResetOffsets("job", ResetTarget.EARLIEST)


def reset_partly(stage: Stage) -> Change:
    with_job(stage)
    stage.cluster.put("orders", ((1, 2), (2,)), leaderless=(1,) if stage.is_harmful else ())
    stage.cluster.groups["job"]["orders", 1] = 4
    return ResetOffsets("job", ResetTarget.EARLIEST)


def acl(principal: str, operation: str, kind: str, name: str = CLUSTER_NAME) -> AclEntry:
    return AclEntry(principal, kind, name, "literal", operation, "Allow")


def secure(stage: Stage, *acls: AclEntry, is_open: bool = True, is_super: bool = True) -> None:
    """Enforce ACLs on a cluster whose clients use the topics, a group and a transactional ID without any."""
    cluster = stage.cluster
    orders(stage)
    cluster.create("empty")
    cluster.create("others")[0].append_at(1000)
    cluster.groups = {"billing": {}}
    cluster.join("billing")
    cluster.transactions["payer"] = CoordinatorState(1, "Empty")
    cluster.acls = list(acls)
    cluster.enforces_acls = True
    cluster.allow_everyone = is_open or None
    cluster.super_users = {CALLER} if is_super else set()


def first_acl(kind: str, used: str) -> Callable[[Stage], Change]:
    def prepare(stage: Stage) -> Change:
        secure(stage)
        return CreateAcls((acl("User:app", "All", kind, used if stage.is_harmful else "empty"),))

    return prepare


def delete_last_acl(stage: Stage) -> Change:
    last = acl("User:app", "Read", "Topic", "orders")
    secure(stage, last, is_open=stage.is_harmful)
    return DeleteAcls((last,))


def first_cluster_acl(stage: Stage) -> Change:
    secure(stage, is_open=stage.is_harmful)
    return CreateAcls((acl(CALLER, "All", "Cluster"),))


def revoking(principal: str) -> Callable[[Stage], Change]:
    def prepare(stage: Stage) -> Change:
        names = (CALLER, "User:former") if principal == CALLER else (CALLER,)
        acls = [acl(name, "All", "Cluster") for name in (*names, "User:broker")]
        harmless = acl("User:watch", "Describe", "Cluster")
        secure(stage, *acls, harmless, is_open=False, is_super=False)
        return DeleteAcls((acl(principal, "All", "Cluster") if stage.is_harmful else harmless,))

    return prepare


CONFIGS: Final = {ApiKey.DESCRIBE_CONFIGS: "Only the configs tell the two changes apart."}
OFFSETS: Final = {ApiKey.LIST_OFFSETS: "The records that a lower limit deletes cannot be counted otherwise."}
RUNNING: Final = {ApiKey.LIST_PARTITION_REASSIGNMENTS: "The change acts on a running reassignment."}
RESET: Final = dict.fromkeys(
    (ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH, ApiKey.LIST_OFFSETS),
    "The new offsets are computed from the group and its partitions.",
)
ACLS: Final = {ApiKey.DESCRIBE_ACLS: "The plan is the difference from the current ACLs."}
SETTINGS: Final = {
    ApiKey.DESCRIBE_CONFIGS: "A super user has no other proof that a cluster in use is closed."
}
IN_USE: Final = "Nothing else shows that a resource of a cluster that may be open is unused."
WITHOUT_ELR: Final = {
    (ApiKey.DESCRIBE_TOPIC_PARTITIONS, Failure.UNSUPPORTED): "A release without this request has no ELR."
}
CLOSED: Final = {
    (
        ApiKey.METADATA,
        Failure.DENIED,
    ): "The denial is evidence: an open cluster denies no topic that lacks ACLs."
}

CLUSTER_ROWS: Final = {
    "partitions for a compacted topic": Row(grow_compacted, HarmKind.SPLIT_KEYS, needs=CONFIGS),
    "partitions during a reassignment": Row(grow_moving, None),
    "unthrottled copy": Row(copy_unthrottled, HarmKind.SATURATE_BROKERS),
    "new replica while offline": Row(
        move_offline,
        HarmKind.ELECT_EMPTY_REPLICAS,
        needs=CONFIGS
        | {ApiKey.DESCRIBE_LOG_DIRS: "An offline partition has no offsets that would bound its size."},
    ),
    "fewer replicas than min ISR": Row(drop_replicas, None, needs=CONFIGS),
    "rollback of a running reassignment": Row(replacing((1, 2)), None, needs=RUNNING),
    "superset of a running reassignment": Row(replacing((1, 2, 3)), None, needs=RUNNING),
    "replacement of the only current replica": Row(replace_only_current_replica, None),
    "cancellation": Row(cancel, HarmKind.STOP_WRITES, needs=CONFIGS | RUNNING),
    "unclean cancellation": Row(cancel_uncleanly, None, needs=RUNNING),
    "cancellation of a balance": Row(cancel_balance, HarmKind.STOP_WRITES, needs=CONFIGS | RUNNING),
    "last eligible leader": Row(
        unregister,
        HarmKind.LOSE_ELIGIBLE_LEADER,
        needs={ApiKey.DESCRIBE_TOPIC_PARTITIONS: "Nothing else shows another eligible leader."},
        passes=WITHOUT_ELR,
    ),
    "shorter retention": Row(
        setting(ORDERS, "retention.ms", DAY_MS, 6 * DAY_MS), HarmKind.LOSE_RECORDS, needs=OFFSETS
    ),
    "shorter retention of several topics": Row(shorten_several, HarmKind.LOSE_RECORDS, needs=OFFSETS),
    "shorter default retention": Row(
        setting(ALL, "log.retention.ms", DAY_MS, 30 * DAY_MS), HarmKind.LOSE_RECORDS, needs=CONFIGS
    ),
    "retention of seconds": Row(
        purge,
        HarmKind.LOSE_RECORDS,
        needs={ApiKey.LIST_OFFSETS: "Only its offsets show that a topic is empty."},
    ),
    "size limit": Row(setting(ORDERS, "retention.bytes", 1000, 10**10), HarmKind.LOSE_RECORDS, needs=OFFSETS),
    "compaction": Row(
        setting(ORDERS, "cleanup.policy", "compact", "delete"), HarmKind.LOSE_RECORDS, needs=CONFIGS
    ),
    "min ISR": Row(setting(ORDERS, MIN_ISR, 3, 2), HarmKind.STOP_WRITES),
    "default min ISR": Row(
        setting(ALL, MIN_ISR, 3, 2),
        HarmKind.STOP_WRITES,
        needs=CONFIGS | {ApiKey.DESCRIBE_LOG_DIRS: "Nothing else rules out topics that ACLs hide."},
    ),
    "min ISR of a new topic": Row(
        create_below_min_isr,
        HarmKind.STOP_WRITES,
        passes={
            ApiKey.DESCRIBE_CONFIGS: "A new topic has no clients yet, and asking would stop usual deployments."
        },
    ),
    "inherited min ISR": Row(
        reverting(MIN_ISR, "1", {MIN_ISR: "3"}, (1, 2)), HarmKind.STOP_WRITES, needs=CONFIGS
    ),
    "min ISR while offline": Row(erase_eligible_leaders, None, passes=WITHOUT_ELR),
    "unclean elections": Row(setting(ORDERS, UNCLEAN, "true", "false", (DOWN,)), HarmKind.LOSE_RECORDS),
    "default unclean elections": Row(setting(ALL, UNCLEAN, "true", "false", (DOWN,)), HarmKind.LOSE_RECORDS),
    "inherited unclean elections": Row(
        reverting(UNCLEAN, "false", {UNCLEAN: "true"}, (DOWN,)), HarmKind.LOSE_RECORDS, needs=CONFIGS
    ),
    "default record size": Row(setting(ALL, "message.max.bytes", 10, 10**7), HarmKind.STOP_WRITES),
    "listeners": Row(
        setting(
            ConfigOwner.broker(1), "advertised.listeners", "INTERNAL://a:1", "INTERNAL://a:1,EXTERNAL://b:2"
        ),
        HarmKind.CUT_OFF_CLIENTS,
        needs=CONFIGS,
    ),
    "misspelled config": Row(
        misspell,
        HarmKind.SET_UNKNOWN_CONFIG,
        passes={
            ApiKey.DESCRIBE_CONFIGS: "An unknown name loses nothing, and asking would stop every change to a broker."
        },
    ),
    "quota without a unit": Row(
        set_quota,
        HarmKind.CUT_OFF_CLIENTS,
        needs={ApiKey.DESCRIBE_CLIENT_QUOTAS: "The plan is the difference from the current quotas."},
    ),
    "reset past the end": Row(reset_past_end, HarmKind.SKIP_RECORDS, needs=RESET),
    "reset beside a consumer": Row(
        reset_beside_consumer, HarmKind.CONFLICT_WITH_CONSUMER, is_checked_afterwards=True, needs=RESET
    ),
    "reset with an offline partition": Row(reset_partly, None, is_checked_afterwards=True, needs=RESET),
    "first ACL on a topic": Row(
        first_acl("Topic", "orders"),
        HarmKind.CUT_OFF_CLIENTS,
        needs=ACLS | {ApiKey.LIST_OFFSETS: IN_USE},
        passes=CLOSED,
    ),
    "first ACL on a group": Row(
        first_acl("Group", "billing"),
        HarmKind.CUT_OFF_CLIENTS,
        needs=ACLS | {ApiKey.LIST_GROUPS: IN_USE, ApiKey.DESCRIBE_GROUPS: IN_USE},
        passes=CLOSED,
    ),
    "first ACL on a transactional ID": Row(
        first_acl("TransactionalId", "payer"),
        HarmKind.CUT_OFF_CLIENTS,
        needs=ACLS | {ApiKey.LIST_TRANSACTIONS: IN_USE},
        passes=CLOSED
        | {
            (
                ApiKey.LIST_TRANSACTIONS,
                Failure.UNSUPPORTED,
            ): "Before Kafka 3.0, every new transactional ID would ask, and no permission would settle it."
        },
    ),
    "first ACL on the cluster": Row(
        first_cluster_acl, HarmKind.LOCK_OUT_BROKERS, needs=ACLS | SETTINGS, passes=CLOSED
    ),
    "last ACL": Row(
        delete_last_acl,
        HarmKind.OPEN_ACCESS,
        needs=ACLS | SETTINGS,
        passes={
            (
                ApiKey.METADATA,
                Failure.DENIED,
            ): "Topics are denied only if they have ACLs or the cluster is closed, so they are no sign of an open one."
        },
    ),
    "the brokers' ACL": Row(revoking("User:broker"), HarmKind.LOCK_OUT_BROKERS, needs=ACLS),
    "one's own ACL": Row(revoking(CALLER), HarmKind.LOCK_OUT_YOURSELF, needs=ACLS),
}
