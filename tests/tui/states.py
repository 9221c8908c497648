"""Recorded and synthetic cluster states, each with the feed's data and the screens that show it."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from ktui.adapters.cluster.events import ControllerChanged
from ktui.adapters.cluster.model import (
    NO_ZOOKEEPER,
    BrokerState,
    ClusterSnapshot,
    Controller,
    ControllerProbe,
    DiskSizes,
    ReadFailure,
)
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.connectors.model import (
    CONNECT_NOT_CONFIGURED,
    Connector,
    ConnectorsSnapshot,
    ConnectorTask,
)
from ktui.adapters.events.event_group import EMPTY_TIMELINE, TimelineSnapshot
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.tui.actions.page_stack import Location, ScreenName
from tests.adapters.events import scripted_cluster
from tests.adapters.recordings.first_release import FIRST_RELEASE
from tests.support.production.catalogue import ORDERS
from tests.tui import production_builders as simulated
from tests.tui.builders import (
    NOW,
    SETTINGS,
    broker,
    kraft,
    partition,
    quorum,
    sizes,
    small,
    topic,
    without_broker_2,
    zookeeper,
)
from tests.tui.group_builders import detail, listed, part
from tests.tui.group_builders import view as groups_of
from tests.tui.rate_builders import rates

KRAFT: Final = FIRST_RELEASE
ZOOKEEPER: Final = Path(__file__).with_name("zookeeper.ktui")
_TABLE: Final = scripted_cluster.topic("orders").table
LONG: Final = "team-platform.payments-settlement.events." * 5
MAIN: Final = tuple(
    map(
        Location,
        (
            ScreenName.OVERVIEW,
            ScreenName.BROKERS,
            ScreenName.TOPICS,
            ScreenName.PARTITIONS,
            ScreenName.PROBLEMS,
            ScreenName.GROUPS,
            ScreenName.EVENTS,
            ScreenName.TAIL,
            ScreenName.QUORUM,
        ),
    )
)


@dataclass(frozen=True)
class State:
    """A cluster state, its age, and the screens to show it on."""

    snapshot: ClusterSnapshot
    places: tuple[Location, ...]
    rates: RatesSnapshot = EMPTY_RATES
    groups: GroupsSnapshot = EMPTY_GROUPS
    timeline: TimelineSnapshot = EMPTY_TIMELINE
    connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED
    silent_s: float = 0.0
    is_paused: bool = False
    settings: Mapping[str, object] = field(default_factory=dict)
    now: float = NOW
    sizes: Sequence[tuple[int, int]] = ((80, 24), (120, 40), (200, 60))
    limits: ProblemLimits = NO_LIMITS


def _at(*screens: ScreenName) -> tuple[Location, ...]:
    return tuple(map(Location, screens))


def _without(*screens: ScreenName) -> tuple[Location, ...]:
    screens = (*screens, ScreenName.TAIL)
    return tuple(place for place in MAIN if place.screen not in screens)


def _wave(top: float, count: int = 70) -> tuple[float, ...]:
    return tuple(top * (1 + at * at % 7) / 7 for at in range(count))


def _moving(*names: str) -> RatesSnapshot:
    """Return rates with a different wave for each visible topic, and their sums for brokers and the cluster."""
    samples = {name: _wave(8_100 / (1 + at)) for at, name in enumerate(names)}
    each = dict.fromkeys(samples, 150.0) | {CLUSTER: 140.0}
    return rates(
        {**samples, CLUSTER: _wave(12_400), 1: _wave(6_200), 2: _wave(0), 3: _wave(6_100)}, bytes_each=each
    )


def _history(*steps: Callable[[scripted_cluster.ScriptedCluster], None]) -> TimelineSnapshot:
    scripted = scripted_cluster.ScriptedCluster()
    scripted.now = NOW - 900
    scripted.load(scripted_cluster.topic("orders"), scripted_cluster.topic("payments"))
    for step in steps:
        scripted.wait(120)
        step(scripted)
    return scripted.reducer.timeline.view


def _broker_2_dies(scripted: scripted_cluster.ScriptedCluster) -> None:
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(
        scripted.topics(
            *(scripted_cluster.without(scripted_cluster.topic(name), 2) for name in ("orders", "payments"))
        )
    )


def _broker_2_returns(scripted: scripted_cluster.ScriptedCluster) -> None:
    """Bring broker 2 back as the leader of its former partitions."""
    scripted.apply(scripted.brokers(1, 2, 3))
    rows = [
        replace(row, leader_epoch=row.leader_epoch + 2, version=row.version + 2) for row in partitions(_TABLE)
    ]
    scripted.apply(scripted.topics(*(scripted_cluster.topic(name, *rows) for name in ("orders", "payments"))))


def _controller_moves(scripted: scripted_cluster.ScriptedCluster) -> None:
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(101, 7, "quorum")))
    scripted.wait(60)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(102, 8, "quorum")))


def _controller_is_lost(scripted: scripted_cluster.ScriptedCluster) -> None:
    scripted.now = NOW - 12
    scripted.apply(ControllerChanged(scripted.stamp(), None, "no quorum leader", is_absent=True))


def _topic_is_created(scripted: scripted_cluster.ScriptedCluster) -> None:
    scripted.apply(scripted.topics(scripted_cluster.topic("invoices")))


def _recorded(file: Path, after_s: float) -> State:
    """Return the state `after_s` seconds into a recording, on all main screens. The recordings have no groups."""
    player = Player(Recording(file))
    player.seek(player.tape.begins_at + after_s)
    return State(
        player.snapshot,
        MAIN,
        player.rates(),
        groups_of(),
        player.timeline(),
        now=player.at,
        sizes=((80, 24), (120, 40), (160, 45)),
    )


def production() -> State:
    """Return the production-like workload on an ordinary day."""
    places = (
        *_without(ScreenName.EVENTS, ScreenName.QUORUM),
        Location(ScreenName.TAIL),
        Location(ScreenName.TOPIC, ORDERS.name),
    )
    return State(
        simulated.snapshot(), places, simulated.rates(), simulated.groups(), sizes=((80, 24), (160, 45))
    )


def production_broker_down() -> State:
    return replace(
        production(),
        snapshot=without_broker_2(simulated.snapshot()),
        rates=simulated.rates(loses_broker_2=True),
        places=_without(ScreenName.GROUPS, ScreenName.EVENTS, ScreenName.QUORUM),
    )


def kraft_healthy() -> State:
    return _recorded(KRAFT, 30)


def kraft_broker_missing() -> State:
    return _recorded(KRAFT, 46)


def zookeeper_healthy() -> State:
    return _recorded(ZOOKEEPER, 28)


def zookeeper_broker_missing() -> State:
    return _recorded(ZOOKEEPER, 50)


def healthy() -> State:
    groups = groups_of(
        listed("archiver", "Empty", protocol=""),
        listed("billing"),
        listed("connect-warehouse", protocol="connect"),
    )
    return State(
        small(),
        (Location(ScreenName.TOPIC, "orders"), Location(ScreenName.BROKER, 1)),
        _moving("payments", "orders", "audit.log"),
        groups,
        _history(_topic_is_created, _broker_2_dies, _broker_2_returns),
    )


def broker_down() -> State:
    return State(
        without_broker_2(small()),
        _at(ScreenName.PROBLEMS),
        _moving("payments", "orders"),
        timeline=_history(_topic_is_created, _broker_2_dies),
    )


def controller_moving() -> State:
    """Return a cluster in which controller 102 has just taken over, and 101 does not respond."""
    voters = tuple(
        replace(voter, lag_records=None, caught_up_age_s=None, log_end_offset=None)
        if voter.id == 101
        else voter
        for voter in quorum(102, 8).voters
    )
    snapshot = replace(
        small(),
        controller=Controller(102, 8, "quorum", "10.0.1.102:9093"),
        quorum=replace(quorum(102, 8), voters=voters),
    )
    places = _at(ScreenName.OVERVIEW, ScreenName.EVENTS, ScreenName.QUORUM)
    return State(snapshot, places, _moving("payments", "orders"), timeline=_history(_controller_moves))


def no_quorum() -> State:
    """Return a cluster with only one controller left, in which broker 2 had died earlier."""
    busy = ReadFailure("reassignments", "cluster", "10.0.0.11:9092: not responding", NOW - 33)
    snapshot = replace(
        without_broker_2(small()),
        controller=None,
        has_no_controller=True,
        controller_reason="no quorum leader",
        quorum=None,
        controllers=(
            ControllerProbe(101, "10.0.1.101:9093", False, NOW - 12, "connection refused", log_end=5_000),
            ControllerProbe(102, "10.0.1.102:9093", False, NOW - 36, "connection refused", log_end=4_981),
            ControllerProbe(103, "10.0.1.103:9093", True, epoch=9, log_end=5_000),
        ),
        faults=(busy,),
    )
    places = _at(ScreenName.OVERVIEW, ScreenName.BROKERS, ScreenName.PROBLEMS, ScreenName.QUORUM)
    return State(
        snapshot, places, _moving("orders"), timeline=_history(_controller_moves, _controller_is_lost)
    )


def zookeeper_lost() -> State:
    faults = (
        ReadFailure(
            *NO_ZOOKEEPER,
            "ZooKeeper does not answer; its data is stale (10.0.0.21:2181: connect: connection refused)",
            NOW - 33,
            blocks=True,
            kind=FailureKind.REFUSED,
        ),
    )
    sources = ("poll", "zookeeper")
    snapshot = zookeeper(small().topics, faults=faults, sizes=small().sizes, sources=sources)
    return State(
        snapshot,
        _at(ScreenName.OVERVIEW, ScreenName.BROKERS, ScreenName.PROBLEMS, ScreenName.QUORUM),
        _moving("orders"),
    )


def no_permission() -> State:
    needs = {
        "log dirs": "needs Describe on Cluster",
        "quorum": "needs Describe on Cluster",
        "settings": "payments, orders: needs DescribeConfigs on the topic",
        "list of groups": "needs Describe on Cluster, or on each group",
        "reassignments": "needs Describe on Cluster",
    }
    faults = tuple(
        ReadFailure(what, "broker 1", reason, NOW - 300, kind=FailureKind.DENIED)
        for what, reason in needs.items()
    )
    topics = (replace(each, settings=TopicSettings()) for each in small().topics)
    snapshot = kraft(topics, faults=faults, quorum=None, controller=None, controller_reason=needs["quorum"])
    snapshot = replace(snapshot, controller_failure_kind=FailureKind.DENIED)
    return State(snapshot, _without(ScreenName.PARTITIONS, ScreenName.EVENTS))


def empty_cluster() -> State:
    return State(
        kraft(()),
        _without(ScreenName.BROKERS, ScreenName.QUORUM),
        timeline=_history(),
        groups=replace(groups_of(), listed=(), by_name={}, details={}),
    )


def many_long_names() -> State:
    """Return a cluster with a thousand topics with 200-character names, some of them under-replicated."""
    names = [f"{at:04d}.{LONG}"[:200] for at in range(1_000)]
    # Ignoring the isolated leader keeps the topics as problems of their own, whose titles have the long names.
    alone = (partition(at, (1, 2, 3), (1,)) for at in range(3))
    model = topic("model", 3)
    short = topic("short", alone, settings=replace(SETTINGS, min_isr=1))
    topics = [replace(short if at % 100 == 7 else model, name=name) for at, name in enumerate(names)]
    kept = DiskSizes(
        1, {name: 3 * 1024**3 * (at + 1) for at, name in enumerate(names)}, sizes({}).directories
    )
    lags = detail(LONG[:120], part(0, 10, 5_010, topic=names[0]))
    groups = replace(groups_of(listed(LONG[:120])), details={LONG[:120]: lags})
    snapshot = kraft(topics, sizes=kept, problem_since={(names[7], 0): NOW - 86_400})
    places = (
        *_without(ScreenName.BROKERS, ScreenName.EVENTS, ScreenName.QUORUM),
        Location(ScreenName.TOPIC, names[7]),
        Location(ScreenName.GROUP, LONG[:120]),
    )
    return State(
        snapshot, places, _moving(*names[:3]), groups, limits=ProblemLimits(ignore=("broker-isolated",))
    )


def foreign_names() -> State:
    """Return a cluster with wide and combining characters in hosts, racks, groups and other free-form names."""
    brokers = (
        broker(1, rack="東京"),
        replace(broker(2, rack="e\u0301tage"), host="ブローカー二.例え.jp"),
        broker(3, rack="👩\u200d👩\u200d👧", state=BrokerState.FENCED, since=NOW - 5),
    )
    names = ("注文", "zahlungen-für-größe", "audit\x1b[2J", "cafe\u0301.events", "🎉" * 40, "العربية")
    groups = groups_of(listed("請求書" * 12), listed("größe"), listed("billing"))
    snapshot = kraft((topic(name) for name in names), brokers=brokers)
    places = _without(ScreenName.PROBLEMS, ScreenName.EVENTS, ScreenName.QUORUM)
    return State(snapshot, places, _moving(*names[:3]), groups)


def paused() -> State:
    return replace(healthy(), places=_at(ScreenName.OVERVIEW, ScreenName.TOPICS), is_paused=True)


def stale() -> State:
    return replace(broker_down(), places=_at(ScreenName.OVERVIEW), silent_s=14.0)


def connectors() -> State:
    """Return a cluster with a sink whose task has failed, a lagging sink and a paused source."""
    trace = (
        "a.b.ConnectException: Tolerance exceeded\n\tat a.b.C\nCaused by: a.b.SinkException: no bucket orders"
    )
    tasks = (
        ConnectorTask(0, "RUNNING", "10.0.0.7:8083", since=NOW - 3_600),
        ConnectorTask(1, "FAILED", "10.0.0.8:8083", trace, NOW - 180),
    )
    known = (
        Connector("orders-to-s3", "sink", "RUNNING", "10.0.0.7:8083", tasks, "S3Sink", ("orders",),
                  dead_letters="orders-dlq", group="connect-orders-to-s3", since=NOW - 3_600),
        Connector("payments-to-lake", "sink", "RUNNING", "10.0.0.7:8083", tasks[:1], "IcebergSink", ("payments",),
                  group="connect-payments-to-lake", since=NOW - 3_600),
        Connector("from-postgres", "source", "PAUSED", "10.0.0.8:8083", (), "JdbcSource", ("pg.*",), r"pg\..*"),
    )  # fmt: skip
    late = {
        each.group: detail(str(each.group), part(0, 10, 10 + lag, behind_s=lag / 10))
        for each, lag in zip(known[:2], (2_000, 90_000), strict=True)
    }
    listings = [listed(str(group), protocol="consumer") for group in late]
    places = (
        Location(ScreenName.OVERVIEW), Location(ScreenName.CONNECTORS), Location(ScreenName.CONNECTOR, "orders-to-s3"),
    )  # fmt: skip
    return State(
        small(), places, groups=groups_of(*listings, details=late), connectors=ConnectorsSnapshot(known)
    )


ALL: Final[Iterable[Callable[[], State]]] = (
    production,
    production_broker_down,
    kraft_healthy,
    kraft_broker_missing,
    zookeeper_healthy,
    zookeeper_broker_missing,
    healthy,
    broker_down,
    controller_moving,
    no_quorum,
    zookeeper_lost,
    no_permission,
    empty_cluster,
    many_long_names,
    foreign_names,
    paused,
    stale,
    connectors,
)
