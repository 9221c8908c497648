"""Measured throughput compared with the records acknowledged to librdkafka producers."""

import asyncio
import contextlib
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, OffsetSpec  # type: ignore[attr-defined]

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.rates.frames import RateFrame
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.sampling.measure import ThroughputMeasurement, measure_rates
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.produced_topics import read_topic
from tests.integration.rate_watching import Watched, watch
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.steady_producer import Acknowledged, SteadyProducers
from tests.support.live import is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S

RATES: Final = {"slow": 10.0, "medium": 1_000.0, "fast": 20_000.0}
SECONDS: Final = 13.0
SPAN_S: Final = 10.0
SHORT_S: Final = 3.0
AFTER_S: Final = 8.0
DELETED: Final = 50
"""The number of records that DeleteRecords removes."""
TOLERANCE: Final = 0.02
RECORDS: Final = 2


@pytest.fixture
def names(cluster: Sandbox) -> Iterator[dict[str, str]]:
    """Create a topic with six partitions for each rate, keyed by the rate's name."""
    suffix = uuid4().hex[:8]
    client = Librdkafka(cluster.bootstrap_servers)
    made = {speed: f"{speed}-{suffix}" for speed in RATES}
    for name in made.values():
        client.create(name, 6, 3)
    yield made
    for name in made.values():
        Librdkafka(cluster.bootstrap_servers).delete(name)


def counted(frames: Sequence[RateFrame], slot: int) -> float:
    """Return the records in these frames. Each value is the mean rate since the previous frame."""
    pairs = pairwise(frames)
    return sum((frame.value(slot) or 0.0) * (frame.clock - before.clock) for before, frame in pairs)


def is_close(found: float, truth: float) -> bool:
    return abs(found - truth) <= max(TOLERANCE * truth, RECORDS)


def test_message_rate_samples_add_up_to_the_number_of_records_produced(
    cluster: Sandbox, names: Mapping[str, str]
) -> None:
    """The console is checked exactly, and a concurrent command's measurement roughly."""
    rates = {names[speed]: RATES[speed] for speed in ("slow", "medium")}
    with watch(cluster) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates(list(rates))
        with SteadyProducers(cluster.bootstrap_servers, SERVER_PATIENCE_S, rates) as producers:
            found, _ = asyncio.run(_measured(cluster, SHORT_S))
            producers.stop()
        wait_until(lambda: all(live.rates.spark(name, 2) == (0, 0) for name in rates), 30, "all is still")
        topics = live.rates.topics
    frames = topics.tiers[0]
    for name, rate in rates.items():
        slot = topics.slots[name]
        total = producers.acknowledged[name].counts[-1]
        values = [frame.value(slot) for frame in frames]
        # A machine that stalls for seconds leaves a gap, so the count can be too low, but never too high.
        has_gap = None in values[values.index(0.0) :]
        seen = counted(frames, slot)
        assert is_close(seen, total) or (has_gap and seen < total), (name, seen, total, values)
        assert 0 < (found.topics[name].messages_per_s or 0) < 3 * rate


@pytest.mark.extended
def test_measured_message_rates_match_the_actual_rates_of_steady_producers(
    cluster: Sandbox, names: Mapping[str, str]
) -> None:
    """Both the console and a concurrent ten-second measurement by a command are checked."""
    rates = {names[speed]: rate for speed, rate in RATES.items()}
    with watch(cluster) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates(list(names.values()))
        with (
            SteadyProducers(cluster.bootstrap_servers, SECONDS, rates) as producers,
            ThreadPoolExecutor() as others,
        ):
            began = time.monotonic()
            measuring = others.submit(asyncio.run, _measured(cluster))
            views = live.views(SECONDS)
        views += live.views(AFTER_S)
    frames = views[-1].topics.tiers[0]
    inside = [frame for frame in frames if began + 0.5 < frame.clock < began + SPAN_S + 1.5]
    for name, rate in rates.items():
        slot = views[-1].topics.slots[name]
        truth = producers.acknowledged[name].between(inside[0].clock, inside[-1].clock)
        total = producers.acknowledged[name].counts[-1]
        assert is_close(counted(frames, slot), total), (name, counted(frames, slot), total)
        assert abs(counted(inside, slot) - truth) <= max(TOLERANCE * truth, RECORDS) + 0.2 * rate
        _has_the_steps(name, rate, views, began, producers.acknowledged[name])
    assert views[-1].per_s(CLUSTER) == 0
    _is_measured(*measuring.result(), producers.acknowledged)


async def _measured(
    cluster: Sandbox, seconds: float = SPAN_S
) -> tuple[ThroughputMeasurement, tuple[float, float]]:
    """Measure as a command does, and also return when the measurement began and ended."""
    async with open_cluster(target(cluster.bootstrap_servers, zookeeper=cluster.zookeeper)) as opened:
        snapshot = await opened.snapshot()
        began = time.monotonic()
        found = await measure_rates(opened.pool, snapshot, seconds)
        return found, (began, time.monotonic())


def _is_measured(
    found: ThroughputMeasurement, clocks: tuple[float, float], acknowledged: Mapping[str, Acknowledged]
) -> None:
    """The two samples are at least `SPAN_S` apart, and can be anywhere in the rest of the call's duration."""
    assert not found.faults
    began, ended = clocks
    for name, produced in acknowledged.items():
        least = produced.between(ended - SPAN_S, began + SPAN_S) * SPAN_S / (ended - began)
        most = produced.between(began, ended)
        rate = found.topics[name]
        assert rate.messages_per_s is not None
        records = rate.messages_per_s * SPAN_S
        assert is_close(records, min(max(records, least), most)), (name, rate, least, most)
        assert rate.bytes_per_s is not None
        assert 50 < rate.bytes_per_s / rate.messages_per_s < 400


def _has_the_steps(
    name: str, rate: float, views: Sequence[RatesSnapshot], began: float, produced: Acknowledged
) -> None:
    """Check that the rate rises within five seconds of the first record, and is zero within five of the last.

    Overloaded brokers advance in jumps, and acknowledge records later than they show them to others.
    """
    delay_s = 5.2
    numbers = [(view.clock, view.per_s(name)) for view in views]
    steady = [pair for pair in numbers if began + delay_s < pair[0] < began + SECONDS - 0.5]
    assert steady
    for clock, number in steady:
        truths = [produced.between(clock - 1 - back, clock - back) for back in range(6)]
        assert number is not None
        assert 0.7 * min(truths) - 2 <= number <= 1.3 * max(truths) + rate / 2, (clock, number, truths)
    last = next(
        c for c, count in zip(produced.clocks, produced.counts, strict=True) if count == produced.counts[-1]
    )
    after = [number for clock, number in numbers if clock > last + delay_s]
    assert after
    assert set(after) == {0.0}, numbers


@pytest.mark.extended
def test_message_rate_history_has_gaps_only_for_topics_led_by_a_hung_or_killed_broker(
    healed: Sandbox, names: Mapping[str, str]
) -> None:
    client = Librdkafka(healed.bootstrap_servers)
    suffix = uuid4().hex[:8]
    single = {broker: f"on-{broker}-{suffix}" for broker in (1, 2, 3)}
    for broker, name in single.items():
        client.create(name, assignment=[[broker]])
    with watch(healed) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates([names["medium"], *single.values()])
        _hang(healed, live, single)
        _kill(healed, live, names["medium"], single[1])
    # Use a new client, because the old one may still take the killed broker for the controller.
    for name in single.values():
        Librdkafka(healed.bootstrap_servers).delete(name)


def _hang(healed: Sandbox, live: Watched, single: Mapping[int, str]) -> None:
    """Hang broker 3, and check that its topic's rate is unknown while broker 1's keeps updating."""
    healed.inject_fault(FaultAction.HANG, "broker-3")
    reported = set[float]()

    def keeps_updating() -> bool:
        view = live.rates
        if view.per_s(single[3]) is None and view.per_s(single[1]) == 0:
            reported.add(view.clock)
        return len(reported) > 2

    wait_until(keeps_updating, 30, "broker 3 has no number, and the others do")
    healed.inject_fault(FaultAction.RESUME, "broker-3")
    wait_until(lambda: live.rates.per_s(single[3]) == 0, 30, "broker 3 answers again")


def _is_in_sync(snapshot: ClusterSnapshot) -> bool:
    states = {broker.state for broker in snapshot.brokers}
    return states == {BrokerState.UP} and not snapshot.topics.health.under_replicated


def _kill(healed: Sandbox, live: Watched, name: str, single: str) -> None:
    """Kill broker 2 under load, and check that only its topic has a gap, until other brokers lead."""

    def pairs() -> list[tuple[float | None, float | None]]:
        """Return the rates of both topics in each frame."""
        rates = live.rates.topics
        slots = rates.slots[name], rates.slots[single]
        frames = [frame for frame in rates.tiers[0] if frame.clock > killed_at]
        return [(frame.value(slots[0]), frame.value(slots[1])) for frame in frames]

    def is_known_again() -> bool:
        values = [value for value, _ in pairs()]
        return None in values and None not in values[-3:]

    with SteadyProducers(healed.bootstrap_servers, 10, {name: 500.0, single: 500.0}) as producers:
        wait_until(lambda: live.rates.topics.slots.keys() >= {name, single}, 30, "both move")
        killed_at = time.monotonic()
        healed.inject_fault(FaultAction.KILL, "broker-2")
        wait_until(is_known_again, 30, "other brokers lead, and answer")
        healed.inject_fault(FaultAction.RESTART, "broker-2")
    live.wait(_is_in_sync, 60)
    assert [value for gap, value in pairs() if gap is None and value is not None]
    assert all(value is None or value >= 0 for value, _ in pairs())
    rates = live.rates.topics
    written = producers.acknowledged[name].counts[-1]
    assert counted(rates.tiers[0], rates.slots[name]) <= (1 + TOLERANCE) * written + RECORDS, "no spike"


@pytest.mark.extended
def test_message_rate_neither_spikes_nor_goes_negative_after_record_deletion_or_topic_recreation(
    cluster: Sandbox,
) -> None:
    name = f"harmed-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    settings = {"cleanup.policy": "compact,delete", "segment.ms": "1000", "retention.ms": "1000"}
    client.create(name, 2, 3, settings=settings)
    with watch(cluster) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates([name])
        _write_in_transactions(cluster.bootstrap_servers, name, 8)
        _delete_records(cluster.bootstrap_servers, name)
        _more_partitions(cluster.bootstrap_servers, name, 3)
        wait_until(lambda: _first_offset(cluster.bootstrap_servers, name) > DELETED, 60, "retention deletes")
        before = live.sparks(name, 1.5)
        client.delete(name)
        wait_until(lambda: _is_created(client, name), 30, "the topic is there again")
        wait_until(lambda: not any(live.rates.spark(name, 300)), 30, "the series begins anew")
        live.wait_for_rates([name])
        wait_until(lambda: _is_seen_when_written(cluster, live, name), 60, "what is written is seen")
        after = live.sparks(name, 2)
    assert max(before) > 0
    assert max(after) > 0
    values = before + after
    assert min(values) >= 0
    assert max(values) < 5_000
    client.delete(name)


@pytest.mark.extended
def test_log_compaction_does_not_affect_message_rates(cluster: Sandbox) -> None:
    name = f"compacted-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    settings = {"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"}
    client.create(name, 2, 3, settings=settings)
    written = 0

    def is_compacted() -> bool:
        nonlocal written
        _write_in_transactions(cluster.bootstrap_servers, name, 1)
        written += 100
        return len(read_topic(cluster.bootstrap_servers, name)) < written / 2

    with watch(cluster) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates([name])
        wait_until(is_compacted, 60, "most records are compacted away")
        # The rate is also zero until the last transaction has been sampled.
        wait_until(
            lambda: counted(live.rates.topics.tiers[0], live.rates.topics.slots[name]) > 0.8 * written,
            30,
            "the written records are counted",
        )
        wait_until(lambda: live.rates.spark(name, 2) == (0, 0), 30, "all is still")
        rates = live.rates.topics
    counts = counted(rates.tiers[0], rates.slots[name])
    assert 0.8 * written < counts < 1.2 * written, "what was written, whatever is left of it"
    assert all((frame.value(rates.slots[name]) or 0) >= 0 for frame in rates.tiers[0])
    client.delete(name)


def _is_seen_when_written(cluster: Sandbox, live: Watched, name: str) -> bool:
    """Write more records, and return whether the rate is above zero."""
    _write_in_transactions(cluster.bootstrap_servers, name, 2)
    return any(live.rates.spark(name, 300))


def _is_created(client: Librdkafka, name: str) -> bool:
    """A topic of a ZooKeeper cluster may still be marked for deletion when it has gone from the metadata."""
    with contextlib.suppress(KafkaException):
        client.create(name, 2, 3)
        return True
    return False


def _write_in_transactions(servers: str, name: str, count: int) -> None:
    """Write transactions of a hundred records, and abort every other one."""
    producer = Producer({"bootstrap.servers": servers, "transactional.id": uuid4().hex, "log_level": 0})
    producer.init_transactions(SERVER_PATIENCE_S)
    for number in range(count):
        producer.begin_transaction()
        for record in range(100):
            producer.produce(name, key=str(record % 7).encode(), value=b"x" * 50, partition=record % 2)
        producer.flush(SERVER_PATIENCE_S)
        if number % 2:
            producer.abort_transaction(SERVER_PATIENCE_S)
        else:
            producer.commit_transaction(SERVER_PATIENCE_S)
        time.sleep(0.3)


def _delete_records(servers: str, name: str) -> None:
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    for future in admin.delete_records([TopicPartition(name, index, DELETED) for index in (0, 1)]).values():
        future.result(SERVER_PATIENCE_S)


def _more_partitions(servers: str, name: str, total: int) -> None:
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    for future in admin.create_partitions([NewPartitions(name, total)]).values():
        future.result(SERVER_PATIENCE_S)


def _first_offset(servers: str, name: str) -> int:
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    partition = TopicPartition(name, 0)
    return int(
        admin.list_offsets({partition: OffsetSpec.earliest()})[partition].result(SERVER_PATIENCE_S).offset
    )
