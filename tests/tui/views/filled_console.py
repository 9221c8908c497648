"""A console in which every table has several rows. Add the data of a new screen here."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

import pytest

from ktui.adapters.acls.model import Quota, ScramUser
from ktui.adapters.brokers.latency.model import LatencySnapshot
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.reassignments.progress import ReassignmentProgress
from ktui.adapters.changes.reassignments.throttle import ThrottleStatus
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.history.lag import GroupHistory
from ktui.adapters.groups.history.model import Generation
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.polling.topic_producers import TopicProducers
from ktui.adapters.transactions.model import PartitionTransaction, TransactionsSnapshot
from ktui.adapters.transactions.verdict import NO_VERDICT, TransactionStatus, TransactionVerdict
from ktui.tui.views.acls import view as acls_view
from ktui.tui.views.brokers import settings_view
from ktui.tui.views.brokers.log_levels import view as log_levels_view
from ktui.tui.views.brokers.safe_to_stop import poller
from ktui.tui.views.groups.history import view as history_view
from ktui.tui.views.groups.why import view as causes_view
from ktui.tui.views.mirror.monitor import MirrorMonitor, PeerReport
from ktui.tui.views.partitions.reassignments import view as reassignments_view
from ktui.tui.views.quotas import view as quotas_view
from ktui.tui.views.topics.page.tabs import access
from ktui.tui.views.topics.page.tabs import keys as keys_tab
from ktui.tui.views.topics.page.tabs import producers as producers_tab
from ktui.tui.views.topics.review import view as review_view
from ktui.tui.views.upgrades import view as upgrade_view
from ktui.tui.views.users import view as users_view
from tests.adapters.brokers.latency.measurements import STALLING, activity, diagnosed
from tests.adapters.changes.scenarios import DLQ, with_dead_letters
from tests.adapters.groups.why import fact_builders
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.clients.dead_letters import spring_headers
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.naming import Naming, renamed, short
from tests.support.queries import serve_records
from tests.tui import group_builders as groups
from tests.tui import states
from tests.tui.builders import NOW, small, topic, without_broker_2
from tests.tui.harness import Console, console
from tests.tui.mirror_report import MIRROR_REPORT
from tests.tui.rate_builders import rates
from tests.tui.scripted_feed import SilentPool
from tests.tui.scripted_tail import record
from tests.tui.views.acls.sample_acls import RULES
from tests.tui.views.brokers.safe_to_stop.stubs import Brokers, quorum_of
from tests.tui.views.groups.history.sample_history import history
from tests.tui.views.read_stubs import stub_last_writes, stub_topic_details
from tests.tui.views.topics.page.sample_key_stats import STATS
from tests.tui.views.topics.page.sample_producers import WRITER
from tests.tui.views.topics.review.stubs import REVIEW, Reviewer
from tests.tui.views.upgrades.stubs import Check

_NAMES: Final = frozenset(
    {"orders", "payments", "invoices", "audit.log", "events"}
    | {"billing", "archiver", "audit", "payer"}
    | {"orders-to-s3", "payments-to-lake", "from-postgres"}
    | {"ann", "alice", "bob"}
)
"""The topics, groups, connectors and users that a naming scheme applies to."""
SUBJECTS: Final[Mapping[str, str | int]] = {
    "topic": "orders",
    "broker": 1,
    "broker-settings": 1,
    "placement": "1",
    "log-levels": 1,
    "group": "billing",
    "why": "billing",
    "group-history": "billing",
    "connector": "orders-to-s3",
    "dlq": DLQ,
}
"""The resource that each screen shows, if it needs one."""
_CONFIGS: Final = (
    ConfigValue("retention.ms", "604800000", ConfigSource.TOPIC, False, False),
    ConfigValue("cleanup.policy", "delete", ConfigSource.DEFAULT, False, True),
)
_LIVE: Final = TransactionVerdict(TransactionStatus.LIVE)
_TRANSACTIONS: Final = TransactionsSnapshot(
    (
        PartitionTransaction(
            "orders", 0, NO_VERDICT, 5_001, 1_203, 7, first_seen=NOW - 90, groups=("billing",)
        ),
        PartitionTransaction(
            "payments", 1, _LIVE, 30, 3, 8, Transaction("payer", 8, 0, "Ongoing", 60, NOW - 5)
        ),
    ),
    NOW,
    is_exhaustive=True,
)


def named[T](value: T, naming: Naming) -> T:
    """Return a name, a `Location` or other data as a console that was filled with this naming scheme has it."""
    return renamed(value, naming, _NAMES)


def _returning(result: object) -> Callable[..., Awaitable[Any]]:
    async def fetch(*_: object, **__: object) -> object:
        return result

    return fetch


def _group_history() -> GroupHistory:
    found = history(0)
    later = Generation(round(NOW * 1_000) - 60_000, 6, (groups.READER, groups.OTHER))
    return replace(found, past=replace(found.past, generations=(*found.past.generations, later)))


def _stub_reads(monkeypatch: pytest.MonkeyPatch, naming: Naming) -> None:
    """Stub the responses to the requests that views send themselves."""
    moves = tuple(
        ReassignmentProgress(name, 0, 1, (3,), (2,), (1, 2, 3), copied, 5_000)
        for name, copied in (("orders", 100), ("payments", 3_000))
    )
    quotas = (
        Quota({"user": "ann"}, {"producer_byte_rate": 1e6}),
        Quota({"user": "bob"}, {"consumer_byte_rate": 2e6}),
    )
    for module, name, result in (
        (acls_view, "fetch_acls", RULES),
        (access, "fetch_acls", RULES),
        (users_view, "fetch_users", (ScramUser("ann", {"SCRAM-SHA-512": 8192}), ScramUser("bob", {}))),
        (log_levels_view, "read_loggers", {"root": "INFO", "kafka.log": "DEBUG"}),
        (quotas_view, "fetch_quotas", quotas),
        (settings_view, "read_configs", {config.name: config for config in _CONFIGS}),
        (reassignments_view, "_fetch_status", (moves, ThrottleStatus({}, ()))),
        (history_view, "read_history", _group_history()),
        (
            producers_tab,
            "fetch_topic_producers",
            TopicProducers((WRITER, replace(WRITER, id=12, transaction=None))),
        ),
        (keys_tab, "sample_keys", STATS),
    ):
        monkeypatch.setattr(module, name, _returning(named(result, naming)))
    details = TopicDetails({0: 5}, {0: 1_234, 1: 99}, None, _CONFIGS, ())
    stub_topic_details(monkeypatch, _returning(named(details, naming)))
    written = {"invoices": round(NOW * 1_000) - 30_000, "audit.log": None}
    stub_last_writes(monkeypatch, _returning(named(written, naming)))


def _stub_checks(monkeypatch: pytest.MonkeyPatch, naming: Naming) -> None:
    """Stub the readers and checks that views create."""
    serve_records(monkeypatch, named([record(0, b"ann"), record(1, b"ann"), record(2, b"bob")], naming))
    stuck = (
        fact_builders.part(
            index, end=50, committed=7, unread=fact_builders.unread(7, 60), seen_from=fact_builders.NOW - 60
        )
        for index in (1, 2)
    )
    facts = fact_builders.group(*stuck, fact_builders.part(3, end=5, committed=9))
    inspection = SimpleNamespace(group=naming("billing"), poll=_returning(named(facts, naming)))
    monkeypatch.setattr(causes_view, "StandbyAwareInspection", lambda *_, **__: inspection)
    monkeypatch.setattr(upgrade_view, "UpgradeCheck", lambda *_: Check())
    monkeypatch.setattr(
        review_view, "TopicReviewer", Reviewer(named(replace(REVIEW, findings=REVIEW.findings[:2]), naming))
    )
    monkeypatch.setattr(MirrorMonitor, "check", _returning(PeerReport("prod", named(MIRROR_REPORT, naming))))
    monkeypatch.setattr(poller, "StopCheck", Brokers().check)
    monkeypatch.setattr(poller, "fetch_current_quorum", quorum_of)
    worker = SimpleNamespace(
        active_topics=_returning((naming("orders"),)),
        connector=_returning(SimpleNamespace(config={"tasks.max": "2", "topics": naming("orders")})),
    )
    monkeypatch.setattr("ktui.tui.views.connectors.connector_view.worker_at", lambda *_: worker)


def _cluster(directory: Path, naming: Naming) -> SimpleNamespace:
    """Return a cluster with two causes of dead letters, one of which has two records."""
    kafka = with_dead_letters(SimulatedCluster(), 0)
    orders, dlq = named(("orders", DLQ), naming)
    if naming is not short:
        kafka.put(orders, ((1,),) * 2)
        kafka.put(dlq, ((1,),))
    for offset, error in enumerate(("a.Unknown", "a.Unknown", "b.Timeout")):
        kafka.append((orders, 1), b"c%d" % offset, b"{}")
        kafka.append((dlq, 0), b"c%d" % offset, b"{}", spring_headers(orders, 1, offset, error, "failed"))
    target = ConnectionConfig()
    return SimpleNamespace(
        target=target,
        operator=ChangeExecutor(kafka.admin, target, paths=ChangePaths(directory / "audit", directory)),
        pool=SilentPool(),
        poll=SimpleNamespace(rates=SimpleNamespace(borrowed_bytes=0.0)),
        log_level_timers=None,
        transactions=SimpleNamespace(scan=_returning(named(_TRANSACTIONS, naming))),
        zookeeper=None,
        zookeeper_session=None,
        controllers=None,
    )


def _publish_state(ui: Console, naming: Naming) -> None:
    """Publish a cluster that has lost broker 2 and fenced broker 3, with traffic, groups, connectors and events."""
    snapshot = without_broker_2(small())
    snapshot = replace(
        snapshot,
        topics=TopicMap.of([*snapshot.topics, topic(DLQ, 1), topic("payments-dlq", 2)]),
        brokers=tuple(
            replace(one, state=BrokerState.FENCED) if one.id == 3 else one for one in snapshot.brokers
        ),
    )
    connect = states.connectors()
    sink = groups.detail("connect-orders-to-s3", groups.part(0, 10, 500), groups.part(1, 20, 30))
    state = SimpleNamespace(
        snapshot=snapshot,
        rates=rates(
            {"orders": (900.5,) * 4, "payments": (80.0,) * 4, "invoices": (0.0,) * 4, 1: (500.0,) * 4},
            bytes_each={"orders": 10.0, "payments": 2_000.0, "invoices": 1.0},
        ),
        groups=groups.view(
            groups.listed("archiver", "Empty"),
            groups.listed("billing"),
            groups.listed(sink.name),
            details={"archiver": groups.ARCHIVER, "billing": groups.BILLING, sink.name: sink},
            readers=groups.topic_consumers("archiver", "billing"),
        ),
        connectors=connect.connectors,
        transactions=_TRANSACTIONS,
        latency=LatencySnapshot(diagnosed(activity(remote=40), (), (STALLING, activity(local=9)))),
        timeline=states.healthy().timeline,
    )
    ui.feed.publish(**named(vars(state), naming))


def exported_files(extension: str = "*") -> list[Path]:
    """Return the files that the console has written to the current directory."""
    return list(Path().glob(f"ktui-*.{extension}"))


@asynccontextmanager
async def filled_console(
    monkeypatch: pytest.MonkeyPatch,
    directory: Path,
    naming: Naming = short,
    size: tuple[int, int] = (160, 24),
) -> AsyncIterator[Console]:
    """Run a console with `directory` as the current directory. By default it is wide enough for most columns."""
    monkeypatch.chdir(directory)
    _stub_reads(monkeypatch, naming)
    _stub_checks(monkeypatch, naming)
    with StubRegistry() as registry:
        for name in ("orders-value", "payments-value"):
            registry.add_subject(named(name, naming), {"type": "record", "name": name[:3], "fields": []})
        async with console(
            size=size, cluster=_cluster(directory, naming), schema_registry=registry.url
        ) as ui:
            ui.feed.cluster.publisher = SimpleNamespace(snapshot=lambda: ui.feed.state.snapshot)
            _publish_state(ui, naming)
            await ui.settle()
            yield ui
