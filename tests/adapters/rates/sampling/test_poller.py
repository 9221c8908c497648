"""Throughput against brokers that respond, die, hang, refuse and lose their partitions."""

import asyncio
import time
from dataclasses import replace

import pytest

from ktui.adapters.client.requests.offsets import table as offsets_table
from ktui.adapters.client.requests.offsets.table import DecodedOffsets
from ktui.adapters.cluster.model import NO_TOPICS_RETURNED, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.sampling import busy_topics as hot
from ktui.adapters.rates.sampling import idle_poller as quiet
from ktui.adapters.rates.sampling import offsets_requests
from ktui.adapters.rates.sampling import poller as module
from ktui.adapters.rates.sampling.busy_topics import SMALL_CLUSTER_PARTITIONS
from ktui.adapters.rates.sampling.offsets_channel import LeaderOffsetsRequest, RawOffsetsResponse
from ktui.adapters.rates.totals import MAX_MISSED_SAMPLES
from tests.adapters.rates.sampling.leaders import topic, watched
from tests.support.patience import PATIENCE_S

MANY = SMALL_CLUSTER_PARTITIONS + 50


@pytest.fixture(autouse=True)
def patience(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make every tick wait for its responses, unless a test overrides this."""
    monkeypatch.setattr(module, "RESPONSE_WAIT_S", PATIENCE_S)


@pytest.mark.slow
async def test_rate_sampling_sends_one_request_per_leader_per_poll() -> None:
    async with watched(topic("a", (1, 2, 3, 1)), topic("b", (1, 1)), topic("idle", (2,))) as cluster:
        await cluster.tick()
        await cluster.tick(a=5, b=7)
        view = await cluster.tick(a=5, b=7)
        assert cluster.leaders.requests == {1: 3, 2: 3, 3: 3}
        assert set(cluster.leaders.request_counts.values()) == {3}
        a = view.spark("a", 1)[0]
        b = view.spark("b", 1)[0]
        whole = view.spark(CLUSTER, 1)[0]
        assert a
        assert b
        assert whole == pytest.approx(a + b, rel=0.01)
        assert a / b == pytest.approx(20 / 14, rel=0.1)
        assert view.per_s("idle") == 0
        assert view.busiest(5) == ("a", "b")
        assert view.own is not None
        assert cluster.leaders.emitted == []


@pytest.mark.slow
async def test_rates_are_unknown_only_for_topics_with_a_dead_or_hung_leader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "RESPONSE_WAIT_S", 0.5)
    topics = [topic(f"t{broker}", (broker,)) for broker in (1, 2, 3)]
    async with watched(*topics, topic("all", (1, 2, 3)), topic("idle", (2,)), timeout_s=2) as cluster:
        for _ in range(3):
            view = await cluster.tick(t1=5, t2=5, t3=5)
        assert view.per_s("t2")
        assert view.per_s("idle") == 0
        await cluster.leaders.stubs[2].stop()
        cluster.leaders.stubs[3].is_hung = True
        for _ in range(2):
            view = await cluster.tick(t1=5, t2=5, t3=5, all=5)
            assert cluster.rates._running, "the question to broker 3 is open: nobody waited for its end"
            assert view.spark("t1", 1)[0] is not None
            assert view.per_s("t1")
        for silent in ("t2", "t3", "all", "idle"):
            assert view.spark(silent, 2)[-1] is None
            assert view.per_s(silent) is None
        assert view.per_s(1)
        assert view.per_s(2) is view.per_s(3) is view.per_s(CLUSTER) is None
        assert any("refused" in str(reason) for reason in cluster.leaders.emitted.reasons("throughput"))
        cluster.leaders.stubs[3].is_hung = False
        await cluster.leaders.stubs[2].restart()
        cluster.state.pool.retry_now(2)
        await asyncio.gather(*cluster.rates._running.values())
        for _ in range(3):
            view = await cluster.tick(t1=5, t2=5, t3=5, all=5)
        assert view.per_s("t2")
        assert view.per_s("all")
        assert None in view.spark("t2", 5)
        assert view.per_s(CLUSTER)
        assert cluster.leaders.emitted.reasons("throughput")[-1] is None


async def test_records_written_during_system_sleep_give_no_rate_spike(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The monotonic clock stops during sleep, so eight hours look like one second."""
    async with watched(topic("a", (1, 2))) as cluster:
        for _ in range(3):
            await cluster.tick(a=5)
        slept_s = 8 * 3600
        now = time.time
        monkeypatch.setattr(time, "time", lambda: now() + slept_s)
        view = await cluster.tick(a=5 * slept_s)
        assert view.spark("a", 1) == (None,)
        for _ in range(3):
            view = await cluster.tick(a=5)
        assert max(value or 0 for value in view.spark("a", 10)) < slept_s


async def test_rate_sampling_resumes_without_a_spike_after_a_leader_moves() -> None:
    async with watched(topic("a", (1, 2))) as cluster:
        for _ in range(3):
            await cluster.tick(a=5)
        cluster.leaders.truth = {("a", 0): 3}
        view = await cluster.tick(a=5)
        assert cluster.hurried
        assert view.spark("a", 1) == (None,)
        cluster.leaders.topics = [topic("a", (3, 2))]
        for _ in range(2):
            view = await cluster.tick(a=5)
        assert view.spark("a", 1)[0]
        assert max(value or 0 for value in view.spark("a", 9)) < 2000


async def test_rate_sampling_error_is_cleared_once_the_failed_broker_leads_no_partitions() -> None:
    async with watched(topic("a", (1, 2))) as cluster:
        await cluster.tick()
        await cluster.leaders.stubs[2].stop()
        await cluster.tick(a=5)
        assert [where for _, where in cluster.state._open_faults] == ["broker 2"]
        cluster.leaders.topics = [topic("a", (1, 3))]
        for _ in range(3):
            view = await cluster.tick(a=5)
        assert cluster.state._open_faults == {}
        assert cluster.leaders.emitted.reasons("throughput")[-1] is None
        assert view.per_s(2) == 0
        assert view.per_s(CLUSTER)


async def test_rate_sampling_reports_a_missing_describe_permission_on_a_topic_only_once() -> None:
    async with watched(topic("a", (1,)), topic("secret", (1,))) as cluster:
        cluster.leaders.forbidden = {"secret"}
        for _ in range(3):
            view = await cluster.tick(a=5, secret=5)
        assert view.per_s("a")
        assert view.per_s("secret") is None
        assert cluster.leaders.emitted.reasons("throughput") == ["secret: needs Describe on the topic"]


async def test_rate_sampling_picks_up_new_topics_and_drops_deleted_topics() -> None:
    async with watched(topic("a", (1,)), topic("b", (1,))) as cluster:
        for _ in range(3):
            await cluster.tick(a=5, b=5)
        cluster.leaders.topics = [topic("a", (1, 2)), topic("c", (3,))]
        for _ in range(3):
            view = await cluster.tick(a=5, c=5)
        assert view.per_s("a")
        assert view.per_s("b") is None
        assert view.per_s("c")
        assert view.per_s(CLUSTER)


@pytest.mark.slow
async def test_only_active_and_on_screen_topics_are_sampled_in_every_poll_on_a_large_cluster() -> None:
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:
        cluster.state.watched = frozenset({"t00007"})
        assert await cluster.tick() is not None
        assert sum(cluster.leaders.request_counts.values()) == 1
        await cluster.quiet.poll()
        await cluster.tick()
        assert len(cluster.leaders.request_counts) == MANY
        await cluster.quiet.poll()
        view = await cluster.tick(t00500=50)
        assert view.per_s("t00001") == 0
        assert view.per_s("t00500") == 0
        await cluster.quiet.poll()
        assert "t00500" in cluster.rates.hot.tracks
        view = await cluster.tick(t00500=5)
        assert view.per_s("t00500")
        assert view.per_s("t00007") == 0
        assert view.per_s(CLUSTER) == pytest.approx(view.per_s("t00500"))
        request_counts = dict(cluster.leaders.request_counts)
        await cluster.tick(t00500=5)
        assert {
            key for key, count in cluster.leaders.request_counts.items() if count > request_counts[key]
        } == {
            ("t00500", 0),
            ("t00007", 0),
        }


@pytest.mark.slow
async def test_rate_history_of_a_topic_is_unchanged_after_the_topic_leaves_the_screen(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "CLEANUP_INTERVAL_S", 0.0)
    monkeypatch.setattr(hot, "IDLE_S", 0.0)
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:
        await cluster.tick()
        await cluster.quiet.poll()
        cluster.state.watched = frozenset({"t00007"})
        for _ in range(4):
            await cluster.tick(t00007=1000)
        before = (await cluster.tick()).spark("t00007", 5)
        cluster.state.watched = frozenset()
        await cluster.tick()
        assert not cluster.rates.hot.tracks
        for _ in range(3):
            await cluster.quiet.poll()
            view = await cluster.tick()
        assert not cluster.rates.hot.tracks
        assert view.per_s("t00007") == 0
        assert view.spark("t00007", 9)[:5] == before


@pytest.mark.slow
async def test_unchanged_offset_responses_are_not_decoded(monkeypatch: pytest.MonkeyPatch) -> None:
    read = list[int]()

    def decode(version: int, data: bytes) -> Steps[DecodedOffsets]:
        read.append(version)
        return offsets_table.decode(version, data)

    monkeypatch.setattr(quiet, "decode", decode)
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:
        await cluster.tick()
        for _ in range(2):
            await cluster.quiet.poll()
        assert len(read) == 3, "one answer of each leader, the first time only"
        assert (await cluster.tick()).per_s("t00500") == 0
        await cluster.tick(t00500=50)
        await cluster.quiet.poll()
        assert len(read) == 6
        assert "t00500" in cluster.rates.hot.tracks


@pytest.mark.extended
async def test_offset_requests_for_idle_topics_are_reused_until_a_topic_is_added_or_becomes_active(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    made = list[list[str]]()

    def requests_for(topics: list[Topic]) -> Steps[dict[int, list[LeaderOffsetsRequest]]]:
        made.append([each.name for each in topics])
        return offsets_requests.build_offset_requests(topics)

    monkeypatch.setattr(quiet, "build_offset_requests", requests_for)
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:

        async def rounds(count: int) -> int:
            """Poll `count` times, and return how often the requests were rebuilt."""
            before = len(made)
            for _ in range(count):
                await cluster.quiet.poll()
            return len(made) - before

        await cluster.tick()
        await rounds(8)
        assert await rounds(8) == 0
        await cluster.tick(t00500=50)
        while "t00500" not in cluster.rates.hot.tracks:
            await rounds(1)
        await cluster.tick()
        assert await rounds(8)
        assert await rounds(8) == 0
        assert "t00500" not in made[-1]
        cluster.leaders.topics.append(topic("zz", (1,)))
        await cluster.tick()
        assert await rounds(8)
        assert await rounds(8) == 0
        assert cluster.leaders.request_counts["zz", 0]


@pytest.mark.slow
async def test_rate_of_an_idle_topic_becomes_unknown_when_its_leader_stops() -> None:
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:
        for _ in range(3):
            await cluster.tick()
            await cluster.quiet.poll()
        view = await cluster.tick()
        assert view.per_s("t00001") == view.per_s("t00000") == 0
        await cluster.leaders.stubs[2].stop()
        await cluster.quiet.poll()
        view = await cluster.tick()
        assert view.per_s("t00001") is None
        assert view.per_s("t00000") == 0


@pytest.mark.slow
async def test_rate_sampling_stays_within_its_bandwidth_budget_on_a_large_cluster() -> None:
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics, budget=5_000) as cluster:
        for _ in range(12):
            await cluster.tick()
            await cluster.quiet.poll()
        before = sum(line.bytes for line in cluster.rates.lines.known.values())
        seconds = 8
        for second in range(seconds):
            await cluster.tick()
            if second % cluster.quiet.period_s() == 0:
                await cluster.quiet.poll()
        moved = sum(line.bytes for line in cluster.rates.lines.known.values()) - before
        assert 0 < moved < seconds * 5_000 * 1.3


async def test_broker_rates_are_unknown_if_missing_permissions_may_hide_all_topics() -> None:
    async with watched() as cluster:
        assert (await cluster.tick()).per_s(1) == 0
        fault = ReadFailure(
            *NO_TOPICS_RETURNED,
            "needs Describe on Topic, if the cluster has any topics",
            0.0,
            kind=FailureKind.DENIED,
        )
        blind = replace(cluster.leaders.snapshot(), faults=(fault,))
        cluster.rates.snapshot = lambda: blind
        for _ in range(MAX_MISSED_SAMPLES):
            view = await cluster.tick()
        assert view.per_s(1) is None
        assert view.per_s(CLUSTER) is None
        assert view.spark(1, 1) == (None,)


@pytest.mark.extended
async def test_total_rates_of_a_large_cluster_are_unknown_until_all_topics_are_sampled() -> None:
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    moved = dict.fromkeys((each.name for each in topics), 100)
    async with watched(*topics) as cluster:
        for _ in range(3):
            view = await cluster.tick(**moved)
            assert (view.per_s(CLUSTER), view.per_s(1)) == (None, None)
        while not cluster.rates.knows_what_moves:
            await cluster.quiet.poll()
            await cluster.tick(**moved)
        for _ in range(3):
            view = await cluster.tick(**moved)
        assert view.per_s(CLUSTER)
        assert view.per_s(1)


async def test_rate_sampling_continues_if_a_topic_is_recreated_with_fewer_partitions_mid_request(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "RESPONSE_WAIT_S", 0.05)
    async with watched(topic("a", (1,) * 6), brokers=(1,)) as cluster:
        await cluster.tick()
        line = cluster.rates.lines.for_broker(1)
        arrives = asyncio.Event()
        send = line.send

        async def send_slowly(request: LeaderOffsetsRequest) -> RawOffsetsResponse:
            response = await send(request)
            await arrives.wait()
            return response

        monkeypatch.setattr(line, "send", send_slowly)
        await cluster.tick(a=10)
        cluster.leaders.topics[:] = [topic("a", (1, 1))]
        await cluster.tick()
        arrives.set()
        for _ in range(4):
            view = await cluster.tick(a=10)
        assert view.per_s("a")


async def test_rate_sampling_requests_no_offsets_before_topics_are_loaded() -> None:
    async with watched(topic("a", (1,))) as cluster:
        cluster.rates.snapshot = ClusterSnapshot
        await cluster.rates.poll()
        await cluster.quiet.poll()
        assert not cluster.leaders.requests
        assert cluster.rates.view.revision == 0


async def test_successful_poll_of_idle_topics_clears_the_rate_sampling_error_of_the_broker(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(hot, "SMALL_CLUSTER_PARTITIONS", 0)
    async with watched(topic("idle", (2,))) as cluster:
        cluster.state.set_fault("throughput", "broker 2", "silent")
        await cluster.tick()
        assert cluster.leaders.emitted.reasons("throughput") == ["silent"]
        await cluster.quiet.poll()
        assert cluster.leaders.emitted.reasons("throughput") == ["silent", None]


async def test_no_sampling_failure_is_reported_when_topics_load_before_brokers() -> None:
    async with watched(topic("a", (1,)), topic("large", (1,) * MANY), brokers=()) as cluster:
        early = replace(cluster.leaders.snapshot(), brokers_loaded=False)
        cluster.rates.snapshot = lambda: early
        await cluster.tick()
        await cluster.quiet.poll()
        assert cluster.leaders.emitted.reasons("throughput") == []


@pytest.mark.slow
async def test_idle_topics_are_not_polled_while_the_bandwidth_budget_is_exceeded() -> None:
    async with watched(*(topic(f"t{n}", (1,)) for n in range(MANY)), budget=10_000) as cluster:
        await cluster.tick()
        before = cluster.leaders.requests[1]
        cluster.rates.borrowed_bytes = 2.5 * 10_000 * quiet.PERIOD_S
        for _ in range(2):
            await cluster.quiet.poll()
        assert cluster.leaders.requests[1] == before
        await cluster.quiet.poll()
        assert cluster.leaders.requests[1] > before


@pytest.mark.parametrize("count", [3, 30])
async def test_partition_rate_history_is_kept_for_up_to_twenty_off_screen_topics(
    count: int,
) -> None:
    async with watched(*(topic(f"t{number}", (1, 2)) for number in range(count))) as cluster:
        for _ in range(4):
            await cluster.tick(t0=5)
        history = cluster.rates.store.partitions.snapshot()
        assert len(history) == min(count, 20)
        assert all(rate > 0 for rate in history["t0"][-1].values)


async def test_byte_rates_from_metrics_end_when_their_broker_goes_missing() -> None:
    async with watched(topic("a", (1, 2))) as cluster:
        now = time.monotonic()
        for broker in (1, 2):
            cluster.rates.store.exact.update(broker, BrokerCounters(0, 0), now - 1)
            cluster.rates.store.exact.update(broker, BrokerCounters(100, 100), now)
        assert (await cluster.tick()).exact.keys() == {1, 2}
        cluster.leaders.missing.add(2)
        view = await cluster.tick()
        assert view.bytes_per_s(2) is view.bytes_out_per_s(2) is None
        assert view.bytes_out_per_s(1) == pytest.approx(100)


async def test_requests_are_rebuilt_for_a_new_leader_but_not_for_other_visible_topics() -> None:
    async with watched(topic("a", (1,)), topic("b", (2,))) as cluster:
        await cluster.tick()
        batches = cluster.rates.turns
        for name in "aba":
            cluster.state.watched = frozenset(name)
            await cluster.tick(a=5, b=5)
        assert cluster.rates.turns is batches
        cluster.leaders.topics[1] = topic("b", (3,))
        await cluster.tick(a=5, b=5)
        assert cluster.leaders.requests == {1: 5, 2: 4, 3: 1}
