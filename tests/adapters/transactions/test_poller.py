"""The cluster-wide scan: its request budget, its suspects, and the problems and alerts that follow from it."""

import asyncio
import time
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.coordinator_partition import coordinator_partition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupPartition, GroupType
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.waiting import WaitingGroups
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import TRANSACTION_KINDS, Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.transactions import poller
from ktui.adapters.transactions.model import NOT_SCANNED, TransactionsSnapshot
from ktui.adapters.transactions.poller import TransactionPoller
from ktui.adapters.transactions.problems import LATE_AFTER_S, MAX_LISTED_PARTITIONS
from ktui.adapters.watch.alerts import causes
from tests.adapters.changes.scenarios import END, with_transactions
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual
from tests.tui.builders import broker, kraft, topic

OFFSETS = "__consumer_offsets"


def snapshot_of(count: int = 2) -> ClusterSnapshot:
    return kraft(
        [topic("orders", count, brokers=(1,)), topic(OFFSETS, 2, brokers=(1,))], brokers=(broker(1),)
    )


@dataclass
class Scanner:
    snapshot: ClusterSnapshot = field(default_factory=snapshot_of)
    cluster: SimulatedCluster = field(default_factory=lambda: with_transactions(SimulatedCluster()))
    latest: TransactionsSnapshot = NOT_SCANNED

    def __post_init__(self) -> None:
        self.cluster.brokers = {each.id for each in self.snapshot.brokers}
        for each in self.snapshot.topics:
            self.cluster.put(each.name, [(row.leader,) for row in partitions(each.table)])
        self.cluster.fill(end=END)
        pool = self.cluster.pool
        self.poller = TransactionPoller(pool, lambda: self.snapshot, self._take, timeout_s=1)

    def _take(self, scan: TransactionsSnapshot) -> None:
        self.latest = scan

    @property
    def requests(self) -> Counter[ApiKey]:
        return Counter(api for api, _ in self.cluster.requests)

    async def background(self) -> list[tuple[str, str]]:
        scan = await self.poller.scan(only_suspects=True)
        return [(transaction.partition_name, transaction.status) for transaction in scan.transactions]

    @property
    def state(self) -> ClusterState:
        problems = ProblemDetector().check(self.snapshot, transactions=self.latest, now=time.time())
        return ClusterState(self.snapshot, problems=problems, transactions=self.latest)

    @property
    def problems(self) -> list[str]:
        return sorted(problem.key for problem in self.state.problems.of(*TRANSACTION_KINDS))

    def has_recovered(self, name: str) -> bool:
        return causes.is_confirmed_recovered(ProblemKind.HANGING_TRANSACTION, name, self.state, 3_600)


@pytest.mark.slow
@pytest.mark.parametrize("pace", [0.25, 1.0])
def test_transaction_poller_sends_each_broker_two_requests_per_minute_when_nothing_is_stalled(
    monkeypatch: pytest.MonkeyPatch, pace: float
) -> None:
    """A busy producer always has a transaction open, but never the same one twice."""
    scanner = Scanner(kraft([topic("orders", 6), topic("others", 3)]))
    scanner.cluster.set_open_transactions({})
    scanner.poller.pace = pace

    async def run_ten_minutes() -> None:
        running = asyncio.create_task(scanner.poller.run())
        for minute in range(10):
            await asyncio.sleep(59)
            scanner.cluster.topics["orders"][1].open[8] = minute
            scanner.poller.refresh()
            await asyncio.sleep(1)
        running.cancel()

    run_virtual(run_ten_minutes(), monkeypatch)
    assert scanner.requests == {ApiKey.LIST_OFFSETS: 10 * 3 * 2}


@pytest.mark.parametrize("denied", [None, ApiKey.DESCRIBE_PRODUCERS, ApiKey.LIST_TRANSACTIONS])
async def test_transaction_scan_sends_only_list_offsets_while_last_stable_offsets_advance(
    monkeypatch: pytest.MonkeyPatch, denied: ApiKey | None
) -> None:
    monkeypatch.setattr(poller, "MAX_SUSPECTS", 2)
    scanner = Scanner(snapshot_of(6))
    if denied is not None:
        scanner.cluster.reject(denied, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    scanner.cluster.transactions["payer"].partitions = tuple(("orders", index) for index in range(6))
    for start in (1, 2):
        scanner.cluster.set_open_transactions({("orders", index, 8): start for index in range(6)})
        scanner.cluster.log.clear()
        await scanner.background()
    assert (scanner.requests, scanner.latest.transactions) == ({ApiKey.LIST_OFFSETS: 2}, ())


async def test_second_hanging_transaction_on_a_partition_is_found_as_soon_as_the_first_ends() -> None:
    scanner = Scanner()
    scanner.cluster.set_open_transactions({("orders", 0, 7): 12, ("orders", 0, 9): 25})
    await scanner.background()
    del scanner.cluster.topics["orders"][0].open[7]
    assert await scanner.background() == [("orders-0", "hanging")]


async def test_transaction_scan_raises_no_alert_if_describe_is_denied_on_a_topic() -> None:
    """ZooKeeper and the metadata log list topics whatever the ACLs allow."""
    scanner = Scanner()
    scanner.cluster.reject(ApiKey.LIST_OFFSETS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    await scanner.background()
    await scanner.background()
    assert list(causes.partly_blind_observations(scanner.state)) == []
    assert "not authorized" in scanner.latest.faults[0].reason
    assert not scanner.has_recovered("orders")


@pytest.mark.slow
async def test_transaction_scan_of_5000_partitions_on_one_leader_needs_only_two_requests() -> None:
    scanner = Scanner(snapshot_of(5_001))
    scanner.cluster.set_open_transactions({})
    assert await scanner.background() == []
    assert scanner.requests == {ApiKey.LIST_OFFSETS: 2}


@pytest.mark.parametrize("reorders", [False, True])
async def test_open_transaction_is_reported_as_hanging_only_after_two_scans_find_the_same_last_stable_offset(
    reorders: bool,
) -> None:
    scanner = Scanner()

    def reorder(request: Any) -> Any:
        """List the topics in another order for the second isolation level."""
        return {"topics": scanner.cluster.serve(request)["topics"][::-1]} if request.isolation_level else None

    if reorders:
        scanner.cluster.intercept(ApiKey.LIST_OFFSETS, reorder)
    assert await scanner.background() == [
        (f"{OFFSETS}-0", "hanging"),
        ("orders-0", "hanging"),
        ("orders-1", "live"),
    ]
    assert scanner.problems == [f"hanging-transaction:{OFFSETS}:0", "hanging-transaction:orders:0"]
    scanner.cluster.set_open_transactions({("orders", 1, 9): 35})
    assert await scanner.background() == []
    assert await scanner.background() == [("orders-1", "hanging")]
    (problem,) = scanner.state.problems.of(*TRANSACTION_KINDS)
    assert (problem.subject.start_offset, problem.impact.held_back, problem.is_at_least) == (35, 5, False)


@pytest.mark.slow
async def test_hanging_transaction_alert_resolves_only_after_a_scan_confirms_the_transaction_ended() -> None:
    scanner = Scanner()
    assert not scanner.has_recovered("orders")
    await scanner.background()
    observations = causes.problem_observations(scanner.state, lambda _: {})
    assert [s.subject for s in observations if s.kind == "hanging-transaction"] == [OFFSETS, "orders"]

    scanner.cluster.reject(ApiKey.LIST_TRANSACTIONS, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    await scanner.background()
    assert (scanner.problems, scanner.has_recovered("orders")) == ([], False)

    scanner.cluster.reject(ApiKey.LIST_OFFSETS, ErrorCode.KAFKA_STORAGE_ERROR)
    assert ("orders-0", "unknown") in await scanner.background()
    assert ("transactions" in scanner.state.problems.not_known, scanner.has_recovered("orders")) == (
        False,
        False,
    )
    await scanner.background()
    assert [observation.key for observation in causes.partly_blind_observations(scanner.state)] == [
        "watcher-blind:transactions"
    ]

    scanner.cluster.restore()
    del scanner.cluster.topics["orders"][0].open[7]
    await scanner.background()
    assert (scanner.has_recovered("orders"), scanner.has_recovered(OFFSETS)) == (True, False)


async def test_open_transaction_is_a_problem_after_twenty_minutes_if_describe_producers_is_denied(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    scanner = Scanner()
    began = time.time()
    scanner.cluster.set_open_transactions({("orders", 0, 7): 12})
    scanner.cluster.reject(ApiKey.DESCRIBE_PRODUCERS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    for elapsed_s, expected in (
        (0, []),
        (LATE_AFTER_S - 1, []),
        (LATE_AFTER_S, ["late-transaction:orders:0"]),
    ):
        monkeypatch.setattr(time, "time", lambda now=began + elapsed_s: now)
        assert await scanner.background() == [("orders-0", "unknown")]
        assert scanner.problems == expected
    assert "needs Read on topic orders" in (scanner.state.problems.of(*TRANSACTION_KINDS)[0].reason or "")


@pytest.mark.slow
async def test_hanging_transactions_beyond_the_partition_limit_are_summarized_in_one_problem() -> None:
    scanner = Scanner(snapshot_of(150))
    scanner.cluster.set_open_transactions({("orders", index, 7): 12 for index in range(150)})
    await scanner.background()
    assert len(scanner.problems) == MAX_LISTED_PARTITIONS + 1
    assert scanner.state.problems.by_key["hanging-transaction:*"].impact.count == 150 - MAX_LISTED_PARTITIONS


def groups(**committed: int | None) -> GroupsSnapshot:
    listed = {name: GroupListing(name, 1, GroupType.CLASSIC, "consumer", "Stable") for name in committed}
    details = {
        name: GroupDetail(name, partitions=(GroupPartition("orders", 0, offset, 40, None),))
        for name, offset in committed.items()
    }
    return GroupsSnapshot(1, True, tuple(listed.values()), listed, details)


async def test_hanging_transaction_is_reported_as_blocking_the_groups_that_have_not_read_past_it() -> None:
    scanner = Scanner()
    waiting = WaitingGroups()
    scan = await scanner.poller.scan()
    known = groups(at=12, before=11, new=None, past=13)

    def names(groups: GroupsSnapshot) -> dict[str, Any]:
        return {
            t.partition_name: t.groups for t in waiting.attach(scan, groups, scanner.snapshot).transactions
        }

    stored = tuple(name for name in known.by_name if coordinator_partition(name, 2) == 0)
    assert 0 < len(stored) < len(known.by_name)
    assert names(known) == {f"{OFFSETS}-0": stored, "orders-0": ("at", "before", "new"), "orders-1": ()}
    joined = waiting.attach(scan, known, scanner.snapshot)
    assert waiting.attach(scan, replace(known), scanner.snapshot) is joined
    assert names(replace(known, details={}))["orders-0"] is None


async def test_hanging_transaction_and_the_group_it_blocks_count_as_separate_problems(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Alert routes and rules match the kind `open-transaction`."""
    scanner = Scanner()
    known = groups(billing=12)
    scan = WaitingGroups().attach(await scanner.poller.scan(), known, scanner.snapshot)
    blocked = Problem(ProblemKind.OPEN_TRANSACTION, ProblemSubject(group="billing"), Severity.AMBER)
    monkeypatch.setattr(GroupProblems, "detect", lambda *_: [blocked])
    problems = ProblemDetector().check(scanner.snapshot, known, transactions=scan, now=time.time())
    assert {p.key for p in problems.counted_problems} >= {blocked.key, "hanging-transaction:orders:0"}


@pytest.mark.parametrize("only_suspects", [True, False])
@pytest.mark.parametrize(
    ("code", "kind"),
    [
        (ErrorCode.TOPIC_AUTHORIZATION_FAILED, FailureKind.DENIED),
        (ErrorCode.UNSUPPORTED_VERSION, FailureKind.UNSUPPORTED),
    ],
)
async def test_failure_of_a_transaction_scan_has_the_kind_of_the_error(
    code: ErrorCode, kind: FailureKind, only_suspects: bool
) -> None:
    scanner = Scanner()
    scanner.cluster.reject(ApiKey.LIST_OFFSETS, code)
    scan = await scanner.poller.scan(only_suspects=only_suspects)
    assert {fault.kind for fault in scan.faults} == {kind}
