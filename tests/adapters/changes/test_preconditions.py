"""Every precondition of every operation, on an old and a new release. Someone acts while the plan is on screen."""

import asyncio
import shutil
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.change import ConfirmKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.groups.reset_change import ResetTarget
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.preconditions import Precondition, safeguard, unchanged, verify_all
from ktui.adapters.changes.reassignments.batched.journal_format import encode_journal, encode_moves
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.errors import GuardError, NoResponseError, NotSupportedError, RequestError
from ktui.adapters.connectors.offsets import parse_offsets
from ktui.adapters.schemas.subjects import SubjectVersion
from tests.adapters.changes.audit_lines import phases
from tests.adapters.changes.examples import CONNECT, EXAMPLES, REGISTRY
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.adapters.changes.scenarios import ALICE, READ, with_billing
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID
from tests.support.clusters.simulated.users import OLD
from tests.support.virtual_time import run_virtual
from tests.tools.mutation.mutants import target_files

MIN_ISR = "min.insync.replicas"
OLD_RELEASES = {
    "abort-transaction": "3.0",
    "fence-producer": "3.0",
    "unregister-broker": "3.3",
    "add-voter": "3.9",
    "remove-voter": "3.9",
    "finalize-upgrade": "4.1",
}
"""The old release of the operations that Kafka 2.8 with ZooKeeper does not support."""
WITHOUT_PRECONDITIONS = {
    *(
        "create-acls",
        "register-schema",
        "elect-leaders",
        "set-log-level",
        "clear-throttle",
    ),  # These lose no data.
    *("resume-balance", "cancel-balance"),  # These check each move when its turn comes.
}
COUNTS = {
    **dict.fromkeys(("delete-topics", "alter-config", "reassign", "delete-records"), 3),
    "reset-offsets": 4,
    "add-partitions": 2,
    **dict.fromkeys(("delete-topic", "restore-topic", "alter-configs", "balance-disks"), 2),
    **dict.fromkeys(("delete-group-offsets", "abort-transaction", "delete-schema", "edit-connector"), 2),
    **dict.fromkeys(("set-connector-offsets", "reset-connector-offsets"), 2),
    **dict.fromkeys(WITHOUT_PRECONDITIONS, 0),
}
"""The number of preconditions, if it is not one. ZooKeeper has no eligible leader replicas to check, and its
controller itself refuses new partitions during a reassignment.
"""
GUARDED_BY_KAFKA = {("reassign", "4.4"): {"min ISR", "in-sync replicas"}}
"""Kafka 3.7 caps the min ISR at the replica count, and KRaft keeps the last in-sync replica."""


class Review:
    """An operation's example, extended so that its plan has all of the operation's preconditions."""

    def __init__(self, name: str, release: str, directory: Path, patch: pytest.MonkeyPatch) -> None:
        is_zookeeper = release < "4" and Mode.ZOOKEEPER in EXAMPLES[name].modes
        self.cluster = SimulatedCluster(mode=Mode.ZOOKEEPER if is_zookeeper else Mode.KRAFT, release=release)
        self.name = name
        self.patch = patch
        self.change = EXAMPLES[name].change
        self.paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
        self.executor = ChangeExecutor(
            self.cluster.admin, ConnectionConfig(), paths=self.paths, patience=WaitPolicy(1, 0.5)
        )
        directory.mkdir()
        CONNECT.sent.clear()
        REGISTRY.sent.clear()
        EXAMPLES[name].prepare(self.cluster)
        match name:
            case "delete-topic" | "delete-topics":
                with_billing(self.cluster)
            case "restore-topic":
                with_billing(self.cluster)
                self.cluster.groups = {"backup-billing": {}}
                file = Path(shutil.copy(self.change.file, directory))
                self.change = replace(self.change, file=file, all_groups=True)
            case "delete-records":
                with_billing(self.cluster)
                self.change = DeleteRecords("orders", time_ms=5)
            case "reset-offsets":  # Retention would put the earliest offset out of range.
                self.change = replace(self.change, aim=ResetTarget.OFFSET, value=6)
            case "finalize-upgrade":
                self.change = replace(self.change, release_version=release)
            case "alter-config":
                self.cluster.configs["orders"][MIN_ISR] = "2"
                self.change = replace(self.change, sets={**self.change.sets, MIN_ISR: "1"})
            case "cancel-reassignment":
                self.cluster.configs["orders"]["unclean.leader.election.enable"] = "true"
            case "reassign":
                # KRaft completes a replacement only if that adds a replica too.
                is_kraft = self.cluster.mode is Mode.KRAFT
                self.cluster.put("orders", ((1, 3) if is_kraft else (1, 2, 3),))
                self.cluster.moving["orders", 0] = ((3,), ())
                self.change = Reassign({("orders", 0): (2,) if is_kraft else (1,)})

    async def show(self) -> None:
        self.plan = await self.executor.plan(self.change)

    async def confirm(self) -> None:
        await self.executor.apply(as_reviewed(self.plan), typed=self.plan.confirmation.expected)

    def recreate_topic(self) -> None:
        self.cluster.topic_ids["orders"] = SECOND_ID

    def set_partition(self, **fields: Any) -> None:
        self.cluster.edit("orders", 0, **fields)


def strand_partition(review: Review) -> None:
    review.set_partition(leader=-1, isr=(), eligible=(2,))


def start_reassignment(review: Review) -> None:
    review.set_partition(replicas=(1, 2, 3))
    review.cluster.moving["orders", 0] = ((3,), ())


def start_balance(review: Review) -> None:
    journal = review.plan.change.journal
    journal.path.parent.mkdir(parents=True)
    journal.path.write_bytes(encode_journal(journal, encode_moves(journal.moves)))


def move_connector(text: str) -> None:
    CONNECT._offsets |= {each.partition_text: each for each in parse_offsets([text])}


VIOLATIONS: dict[str, Callable[[Review], object]] = {
    "ACLs": lambda r: r.cluster.acls.clear(),
    "blockers": lambda r: r.cluster.brokers.remove(3),
    "compatibility level": lambda _: REGISTRY._rules.update({"orders-value": "NONE"}),
    "configs": lambda r: r.cluster.configs["orders"].update({"retention.ms": "-1"}),
    "configuration": lambda _: CONNECT._values.update(topics="b"),
    "connector offsets": lambda _: move_connector("orders:0=900"),
    "consumers": lambda r: r.cluster.groups.update(flink={("orders", 0): 0}),
    "credentials": lambda r: r.cluster.users.update({r.change.user: {"SCRAM-SHA-256": (5000, "")}}),
    "cutoffs": lambda r: r.cluster.fill(end=0),
    "eligible leaders": strand_partition,
    "file": lambda r: r.change.file.write_bytes(b""),
    "free name": lambda r: r.cluster.put("orders", ((1,),)),
    "group": lambda r: r.cluster.members.update({max(r.cluster.groups): [MEMBER]}),
    "group offsets": lambda r: r.cluster.groups["billing"].update({("orders", 0): 9}),
    "hanging producer": lambda r: setattr(r.cluster, "coordinator_epoch", 5),
    "in-sync replicas": lambda r: r.set_partition(leader=3, isr=(3,)),
    "log start offsets": lambda r: r.cluster.expire(11),
    "min ISR": lambda r: r.cluster.configs["orders"].update({MIN_ISR: "2"}),
    "offline replicas": lambda r: r.cluster.brokers.remove(2),
    "quorum": lambda r: r.cluster.silent_ms.update({102: 60_000, 104: 60_000}),
    "quotas": lambda r: r.cluster.quotas[ALICE].update(producer_byte_rate=1.0),
    "reassignment": start_reassignment,
    "records": lambda r: r.cluster.fill(end=11),
    "references": lambda r: r.patch.setattr(
        REGISTRY, "referenced_by", lambda _: (SubjectVersion("other", 1),)
    ),
    "replicas": lambda r: r.set_partition(replicas=(3, 1)),
    "stopped broker": lambda r: r.cluster.brokers.add(9),
    "topic": lambda r: r.recreate_topic(),
    "transaction": lambda r: r.patch.setattr(r.cluster.transactions["payer"], "started_at", 2_000),
    "unfinished balance": start_balance,
    "versions": lambda _: REGISTRY._texts.append('"int"'),
    "worker's cluster": lambda r: r.patch.setattr(CONNECT, "cluster_id", AsyncMock(return_value="other")),
}


def carry_on(review: Review) -> None:
    """Produce, consume, and change resources that the plan does not concern."""
    review.cluster.put("unrelated", ((1,),), topic_id=SECOND_ID)
    REGISTRY._rules["unrelated"] = "NONE"
    if review.name != "reset-connector-offsets":
        move_connector("unrelated:0=1")
    cluster = review.cluster
    if review.name not in ("create-topic", "restore-topic", "send-back"):
        cluster.configs.setdefault("orders", {})["flush.ms"] = "5"
        cluster.expire(1)
        if review.name not in ("delete-topic", "delete-topics", "elect-unclean"):
            cluster.fill(end=110)
    cluster.groups["unrelated"] = {("unrelated", 0): 1}
    if cluster.acls is not None:
        cluster.acls.append(replace(READ, principal="User:unrelated"))
    cluster.quotas[(("user", "unrelated"),)] = {"producer_byte_rate": 1.0}
    cluster.users["unrelated"] = {"SCRAM-SHA-256": (8192, OLD)}


@pytest.mark.slow
@pytest.mark.parametrize("age", ["old", "new"])
@pytest.mark.parametrize("name", OPERATIONS_BY_NAME)
def test_only_a_violated_precondition_refuses_a_reviewed_plan(name, age, tmp_path, monkeypatch) -> None:
    release = "4.4" if age == "new" else OLD_RELEASES.get(name, "2.8")

    async def expect_refusal(review: Review, fact: str) -> None:
        await review.show()
        VIOLATIONS[fact](review)
        with pytest.raises((GuardError, RequestError)) as refused:
            await review.confirm()
        assert [phase for phase, _ in phases(review.paths)] == ["refused"], fact
        assert (review.cluster.changes, CONNECT.sent, REGISTRY.sent) == ([], [], [])
        with pytest.raises(refused.type):  # No other precondition stood in for this one.
            await next(each for each in review.plan.preconditions if each.name == fact).verify(
                review.cluster.admin
            )

    async def run() -> None:
        review = Review(name, release, tmp_path / "ordinary", monkeypatch)
        await review.show()
        carry_on(review)
        await review.confirm()
        assert [phase for phase, _ in phases(review.paths)] == ["intent", "result"]
        facts = {each.name for each in review.plan.preconditions}
        assert len(facts) == COUNTS.get(name, 1) - (
            name in ("alter-config", "add-partitions") and age == "old"
        )
        for fact in sorted(facts - GUARDED_BY_KAFKA.get((name, release), set())):
            with monkeypatch.context() as patch:
                await expect_refusal(Review(name, release, tmp_path / fact, patch), fact)

    run_virtual(run(), monkeypatch)


def test_operations_that_need_a_typed_name_have_preconditions_and_are_mutated() -> None:
    mutated = {Path(path).stem for path in target_files(Path(__file__).parents[3])}
    for name, operation in OPERATIONS_BY_NAME.items():
        if operation.confirmation(EXAMPLES[name].change).kind not in (ConfirmKind.NONE, ConfirmKind.YES):
            assert name not in WITHOUT_PRECONDITIONS
            assert operation.__module__.rpartition(".")[2] in mutated


@pytest.mark.slow
async def test_subclass_can_extend_the_recheck(tmp_path, monkeypatch) -> None:
    class Stricter(type(OPERATIONS_BY_NAME["add-partitions"])):
        async def recheck(self, admin, change) -> None:
            await super().recheck(admin, change)
            raise GuardError("freeze", "Not today.")

    monkeypatch.setitem(OPERATIONS_BY_NAME, "add-partitions", Stricter())
    review = Review("add-partitions", "4.4", tmp_path / "state", monkeypatch)
    await review.show()
    with pytest.raises(GuardError):
        await review.confirm()
    review.recreate_topic()
    with pytest.raises(RequestError):
        await review.confirm()


@pytest.mark.slow
async def test_simulated_cluster_lacks_the_requests_that_its_release_lacks(tmp_path, monkeypatch) -> None:
    with pytest.raises(NotSupportedError):
        await Review("fence-producer", "2.8", tmp_path / "state", monkeypatch).show()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "release", "fact"),
    [
        ("alter-config", "4.4", "eligible leaders"),
        ("balance-disks", "4.4", "unfinished balance"),
        ("cancel-reassignment", "2.8", "in-sync replicas"),
        ("delete-group-offsets", "4.4", "group"),
        ("delete-schema", "4.4", "references"),
        ("reassign", "2.8", "min ISR"),
        ("remove-voter", "4.4", "quorum"),
        ("unregister-broker", "4.4", "stopped broker"),
    ],
)
async def test_operation_refuses_without_the_executor(name, release, fact, tmp_path, monkeypatch) -> None:
    async def refusals(planning) -> list[str]:
        try:
            return [refusal.guard for refusal in (await planning).refusals]
        except RequestError as error:
            return [error.name]

    review = Review(name, release, tmp_path / "state", monkeypatch)
    await review.show()
    VIOLATIONS[fact](review)
    identity = await review.cluster.admin.identity()
    context = PlanContext(
        review.cluster.admin, ConnectionConfig(), identity, ClusterSnapshot(), None, tmp_path / "state"
    )
    direct = await refusals(OPERATIONS_BY_NAME[name].plan(context, review.change))
    assert len(direct) == 1
    assert direct == await refusals(review.executor.plan(review.change))


@pytest.mark.parametrize("declare", [safeguard, lambda name, read: unchanged(name, 1, read, "Not done")])
async def test_unreadable_fact_refuses_unless_it_is_advisory(cluster, declare) -> None:
    fact = declare("fact", AsyncMock(side_effect=NoResponseError("timed out")))
    await replace(fact, is_advisory=True).verify(cluster.admin)
    with pytest.raises(NoResponseError):
        await fact.verify(cluster.admin)


async def test_first_refusal_of_a_safeguard_is_raised(cluster) -> None:
    refusals = tuple(GuardRefusal(GuardName.QUORUM, text) for text in ("first", "second"))
    with pytest.raises(GuardError, match="first"):
        await safeguard("fact", AsyncMock(return_value=((), refusals))).verify(cluster.admin)


async def test_each_fact_is_read_once_and_only_namesakes_get_a_task(cluster) -> None:
    reads = []
    caller = asyncio.current_task()

    async def read(name, _) -> None:
        reads.append((name, asyncio.current_task() is caller))

    await verify_all(
        cluster.admin, (Precondition(f"fact {name}", None, partial(read, name)) for name in "babc")
    )
    assert reads == [("b", False), ("b", False), ("a", True), ("c", True)]


async def test_first_declared_refusal_wins_over_a_faster_one(cluster) -> None:
    async def slow(_) -> None:
        await asyncio.sleep(0)
        raise NoResponseError("slow")

    with pytest.raises(NoResponseError, match="slow"):
        await verify_all(
            cluster.admin,
            [safeguard("fact", slow), safeguard("fact", AsyncMock(side_effect=NoResponseError("fast")))],
        )
