"""Group history read from real coordinators, compared with what the consumers did."""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing
from itertools import pairwise
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.groups.history.events import GroupEventKind, group_events
from ktui.adapters.groups.history.lag import GroupHistory, read_history
from ktui.adapters.groups.history.log_reader import ReadLimits, read_group_log
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import GroupType
from ktui.adapters.live.oneshot import OpenCluster, open_cluster
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.real import WITHIN_S, Real
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.share_and_streams_members import ShareMember, StreamsMember
from tests.support.live import target
from tests.support.skips import skip_inapplicable

pytestmark = [pytest.mark.integration]
PARTITIONS = 11
PROPERTIES = {
    "offsets.topic.num.partitions": str(PARTITIONS),
    "offsets.topic.segment.bytes": "1048576",
    "log.cleaner.min.cleanable.ratio": "0.01",
    "log.cleaner.backoff.ms": "200",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}
GRACE_MS = 100
PAUSE_S = 0.1
ROUNDS = 30
STALLED_ROUNDS = range(8, 22)


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, marks=getattr(pytest.mark, mode.value), id=mode.value) for mode in SandboxMode
    ],
)
def mode(request: pytest.FixtureRequest) -> SandboxMode:
    made: SandboxMode = request.param
    return made


@pytest.fixture(scope="module")
def real(mode: SandboxMode, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    folder = tmp_path_factory.mktemp("past")
    with single_node(mode, folder, PROPERTIES) as node:
        made = Real(node, folder, Librdkafka(node.inner))  # type: ignore[arg-type]
        made.client.create("read")
        wait_until(
            lambda: all(takes_commits(made, chr(50 + n)) for n in range(PARTITIONS)), WITHIN_S, "all load"
        )
        yield made


def query_cluster[T](real: Real, ask: Callable[[OpenCluster], Awaitable[T]]) -> T:
    async def connect() -> T:
        async with open_cluster(target(real.cluster.bootstrap_servers)) as cluster:
            return await ask(cluster)

    return asyncio.run(connect())


def group_log_of(real: Real, group: str) -> GroupLog:
    return query_cluster(real, lambda cluster: read_group_log(cluster.pool, group))


def history_of(real: Real, group: str) -> GroupHistory:
    async def read(cluster: OpenCluster) -> GroupHistory:
        topics = (await cluster.snapshot()).topics
        return await read_history(cluster.pool, topics, group, 0, grace_ms=GRACE_MS)

    return query_cluster(real, read)


def takes_commits(real: Real, group: str) -> bool:
    """Return whether the coordinator has loaded this group's offsets partition."""
    with closing(consumer_of(real, group)) as consumer:
        try:
            consumer.commit(offsets=[TopicPartition("read", 0, 0)], asynchronous=False)
        except KafkaException:
            return False
    return True


def consumer_of(real: Real, group: str, **more: str) -> Consumer:
    return Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group, **more})


@pytest.mark.parametrize("group", ["reports", "billing", "größer", "🚚"])
def test_group_history_lists_every_commit_of_a_group_in_order(real: Real, group: str) -> None:
    consumer = consumer_of(real, group)
    for offset in (3, 4, 9):
        consumer.commit(offsets=[TopicPartition("read", 0, offset)], asynchronous=False)
    consumer.close()
    past = group_log_of(real, group)
    assert past.reason is None
    assert [commit.offset for commit in past.commits["read", 0]] == [3, 4, 9]


@pytest.mark.extended(unless=["kraft-classic"])
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_lag_in_the_group_history_matches_the_lag_that_the_consumer_measured_at_the_time(
    real: Real, mode: SandboxMode, protocol: str
) -> None:
    """The consumer reads, stalls and catches up. The history is read only after it has left."""
    if protocol == "consumer" and mode is SandboxMode.ZOOKEEPER:
        skip_inapplicable("these brokers do not know the protocol")
    topic = group = f"watched-{uuid4()}"
    real.client.create(topic, 2)
    settings = {
        "auto.offset.reset": "earliest",
        "enable.auto.commit": "false",
        "fetch.wait.max.ms": "10",
        "group.protocol": protocol,
    }
    consumer = consumer_of(real, group, **settings)
    consumer.subscribe([topic])
    wait_until(lambda: consumer.poll(0.1) is None and consumer.assignment(), WITHIN_S, "it has partitions")
    log: list[tuple[float, int]] = []
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "linger.ms": 0})
    for number in range(ROUNDS):
        time.sleep(PAUSE_S)
        for _ in range(5):
            producer.produce(topic, b"x", partition=number % 2)
        assert producer.flush(WITHIN_S) == 0
        log.append((time.time() * 1000, lag_of(consumer, topic)))
        if number not in STALLED_ROUNDS:
            consumer.consume(log[-1][1], timeout=WITHIN_S)
            consumer.commit(asynchronous=False)
        log.append((time.time() * 1000, lag_of(consumer, topic)))
    consumer.close()
    assert json.loads(real.done("group", "history", group, "--json"))["lag"][-1]["lag"] == 0
    history = history_of(real, group)
    longest = max(after[0] - before[0] for before, after in pairwise(log))
    for point in history.points:
        near = [lag for at, lag in log if abs(at - point.at_ms) <= 2 * longest]
        assert point.lag is not None
        assert not near or min(near) <= point.lag <= max(near)
    (behind,) = history.behind
    assert abs(behind.began_ms - log[2 * STALLED_ROUNDS.start][0]) <= 2 * longest
    assert behind.ended_ms is not None
    assert abs(behind.ended_ms - log[2 * STALLED_ROUNDS.stop + 1][0]) <= 2 * longest
    assert [len(generation.members or ()) for generation in history.past.generations][-2:] == [1, 0]
    (member,) = history.past.generations[-2].members or ()
    assert member.assigned == {topic: (0, 1)}


def lag_of(consumer: Consumer, topic: str) -> int:
    parts = [TopicPartition(topic, index) for index in (0, 1)]
    ends = [consumer.get_watermark_offsets(part)[1] for part in parts]
    return sum(
        end - max(0, reported.offset) for end, reported in zip(ends, consumer.committed(parts), strict=True)
    )


def test_group_history_does_not_count_transaction_markers_or_deleted_records_as_lag(real: Real) -> None:
    topic = f"unread-{uuid4()}"
    real.client.create(topic, 2)
    servers = {"bootstrap.servers": real.cluster.bootstrap_servers}
    producer = Producer({**servers, "transactional.id": topic})
    producer.init_transactions()
    producer.begin_transaction()
    for number in range(20):
        producer.produce(topic, b"x", partition=min(1, number))
    producer.commit_transaction()
    for group, part in (("read-up", TopicPartition(topic, 0, 1)), ("late", TopicPartition(topic, 1, 5))):
        with closing(consumer_of(real, f"{group}-{topic}")) as consumer:
            consumer.commit(offsets=[part], asynchronous=False)
    admin = AdminClient(servers)
    for deleted in admin.delete_records([TopicPartition(topic, 1, 12)]).values():
        deleted.result(WITHIN_S)

    wait_until(lambda: history_of(real, f"late-{topic}").behind, WITHIN_S, "its grace is over")
    assert history_of(real, f"late-{topic}").points[-1].lags == {(topic, 1): 20 - 12}
    read_up = history_of(real, f"read-up-{topic}")
    assert (read_up.points[-1].lags, read_up.behind) == ({(topic, 0): 0}, ())


@pytest.mark.extended
def test_group_history_reports_static_member_restarts_and_protocol_changes(
    real: Real, mode: SandboxMode
) -> None:
    topic = f"again-{uuid4()}"
    real.client.create(topic, 1)

    def kinds(group: str, *settings: dict[str, str]) -> list[tuple[GroupEventKind, GroupType | None]]:
        for some in settings:
            with closing(consumer_of(real, f"{group}-{topic}", **some)) as consumer:
                consumer.subscribe([topic])
                wait_until(lambda: consumer.poll(0.1) is None and consumer.assignment(), WITHIN_S, "it reads")
        events = [
            (event.kind, event.new_type) for event in group_events(history_of(real, f"{group}-{topic}"))
        ]
        # The creation is unknown if other tests have caused the log to be compacted.
        return [one for one in events if one[0] is not GroupEventKind.CREATED]

    static = {"group.instance.id": "one"}
    moved = (GroupEventKind.REBALANCED, None)
    assert kinds("static", static, static) == [moved, (GroupEventKind.RESTARTED, None)]
    if mode is SandboxMode.KRAFT:
        changed = kinds("moved", {}, {"group.protocol": "consumer"}, {})
        assert changed[:3] == [moved, moved, (GroupEventKind.CHANGED_TYPE, GroupType.CONSUMER)]
        assert (GroupEventKind.CHANGED_TYPE, GroupType.CLASSIC) in changed[3:]
        assert GroupEventKind.DELETED not in {kind for kind, _ in changed}


@pytest.mark.extended
def test_group_history_finds_all_commits_that_compaction_has_kept(real: Real) -> None:
    group = f"compacted-{uuid4()}"
    consumer = consumer_of(real, group)
    made: list[int] = []

    def past() -> list[int]:
        for _ in range(100):
            made.append(len(made))
            part = TopicPartition("read", 0, made[-1], metadata="x" * 4_000)
            consumer.commit(offsets=[part], asynchronous=False)
        result = group_log_of(real, group)
        assert result.reason is None
        return [commit.offset for commit in result.commits["read", 0] if commit.offset is not None]

    wait_until(lambda: len(past()) < len(made), WITHIN_S, "a part is compacted")
    found = past()
    consumer.close()
    assert 100 <= len(found) < len(made)
    assert found[1:] == made[1 - len(found) :]
    few = query_cluster(
        real, lambda cluster: read_group_log(cluster.pool, group, limits=ReadLimits(most_bytes=1 << 18))
    )
    assert few.read_bytes < 2 << 18
    assert 0 < len(few.commits["read", 0]) < len(found)
    assert "only the newest" in (few.reason or "")


def test_tail_decodes_every_record_of_the_offsets_and_transaction_topics(
    real: Real, mode: SandboxMode
) -> None:
    """The records come from every group type, and from a transaction that commits offsets."""
    topic = f"own-{uuid4()}"
    real.client.create(topic, 1)
    port = int(real.cluster.bootstrap_servers.rpartition(":")[2])
    consumer = consumer_of(real, f"{topic}-txn", **{"enable.auto.commit": "false"})
    commit_in_transaction(real, consumer, topic)
    if mode is SandboxMode.KRAFT:
        newer = consumer_of(real, f"{topic}-new", **{"group.protocol": "consumer"})
        newer.subscribe([topic])
        wait_until(lambda: newer.poll(0.1) is None and newer.assignment(), WITHIN_S, "it has partitions")
        newer.close()
        for member in (
            ShareMember(port, f"{topic}-share", topic),
            StreamsMember(port, f"{topic}-app", topic),
        ):
            member.leave()
        for kind in ("share", "app"):
            counts = [len(one.members or ()) for one in group_log_of(real, f"{topic}-{kind}").generations]
            assert (max(counts), counts[-1]) == (1, 0)
        assert "share group offsets are not stored" in (group_log_of(real, f"{topic}-share").reason or "")
    kinds: set[str] = set()
    for name in ("__consumer_offsets", "__transaction_state"):
        for line in real.done("tail", name, "--json").splitlines():
            record = json.loads(line)
            assert record["value"] is None or "value" in record["decoded"], record
            kinds.add(record["decoded"]["key"]["type"])
    assert {"OffsetCommit", "GroupMetadata", "Transaction"} <= kinds
    if mode is SandboxMode.KRAFT:
        assert {"ConsumerGroupMemberMetadata", "ShareGroupMemberMetadata", "StreamsGroupTopology"} <= kinds


def commit_in_transaction(real: Real, consumer: Consumer, topic: str) -> None:
    """Commit one transaction and abort another, and check that only the first offset counts."""
    consumer.subscribe([topic])
    wait_until(lambda: consumer.poll(0.1) is None and consumer.assignment(), WITHIN_S, "it has partitions")
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "transactional.id": topic})
    producer.init_transactions()
    for offset, end in ((1, producer.commit_transaction), (2, producer.abort_transaction)):
        producer.begin_transaction()
        producer.produce(topic, b"x")
        part = TopicPartition(topic, 0, offset)
        producer.send_offsets_to_transaction([part], consumer.consumer_group_metadata())
        end()
    consumer.close()
    past = group_log_of(real, f"{topic}-txn")
    assert [commit.offset for commit in past.commits[topic, 0]] == [1]
