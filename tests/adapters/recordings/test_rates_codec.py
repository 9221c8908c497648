import random

import pytest

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.payload import Blobs, pack_payload, unpack_payload
from ktui.adapters.recordings.rates_codec import (
    apply_rates_delta,
    decode_rates,
    encode_rates,
    encode_rates_delta,
)
from ktui.adapters.recordings.rates_state import RatesState
from ktui.lower_bound import LowerBound
from tests.adapters.rates.samples import CLOCK, Cluster, topic
from tests.adapters.recordings.sample_rates import comparable_rates


class Recorded:
    """A store whose snapshots are encoded, and the decoded results."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.written: RatesSnapshot = EMPTY_RATES
        self.state = RatesState()
        self.bytes: list[int] = []
        store = cluster.store
        self.frames = store.histories
        for frames in self.frames:
            frames.drain_changes()

    def take(self) -> RatesSnapshot:
        blobs: Blobs = []
        view = self.cluster.view
        notes = [frames.drain_changes() for frames in self.frames]
        payload = pack_payload(encode_rates_delta(view, self.written, notes, blobs), blobs)
        self.written = view
        self.bytes.append(len(payload))
        apply_rates_delta(self.state, *unpack_payload(payload))
        return self.state.view()


@pytest.mark.slow
@pytest.mark.extended(unless=["0"])
@pytest.mark.parametrize("seed", range(3))
def test_replayed_rates_match_the_live_rates(seed: int) -> None:
    rng = random.Random(seed)
    names = [f"t{number}" for number in range(6)]
    cluster = Cluster(*(topic(name, (1, 2, 3)) for name in names))
    recorded = Recorded(cluster)
    store = cluster.store
    offsets = {name: [0, 0, 0] for name in names}
    store.partitions.select_topics([("t0", 3), ("t1", 2)])
    for _ in range(330):
        happens = rng.random()
        if happens < 0.02:
            store.forget([rng.choice(names)])
        elif happens < 0.06:
            store.mark_idle(cluster.tracks[rng.choice(names)])
        elif happens < 0.1:
            store.confirm_idle([rng.choice(names), "elsewhere"], cluster.clock - 5)
        elif happens < 0.12:
            store.backfill(cluster.tracks[rng.choice(names)], cluster.clock - 30, 0.0, cluster.clock)
        elif happens < 0.13:
            cluster.brokers = {1: True, 2: rng.choice([True, False, None])}
            store.exact.update(
                1, BrokerCounters(bytes_in=cluster.clock, topic_bytes_in={"t0": 1.0}), cluster.clock
            )
        for name in names:
            if rng.random() < 0.5:
                offsets[name] = [offset + rng.randint(0, 9) for offset in offsets[name]]
        sampled = {name: offsets[name] for name in names if rng.random() < 0.8}
        failed = {name: [0] for name in names if rng.random() < 0.05}
        if cluster.number % 7 == 0:
            sizes = {name: {i: 70 * (end % 400) for i, end in enumerate(offsets[name])} for name in names}
            cluster.read_sizes(1 + cluster.number % 3, sizes)
        cluster.tick(sampled, failed=failed)
        assert comparable_rates(recorded.take()) == comparable_rates(cluster.view)


@pytest.mark.slow
def test_replayed_rates_are_the_same_when_replay_starts_in_the_middle() -> None:
    cluster = Cluster(topic("a", (1, 2)), topic("b", (3,)))
    recorded = Recorded(cluster)
    cluster.store.partitions.select_topics([("a", 2)])
    for second in range(350):
        cluster.tick({"a": [second * 3, second], "b": [0]})
        cluster.read_sizes(1 + second % 2, {"a": {0: 300 * second, 1: 100 * second}})
        recorded.take()
    blobs: Blobs = []
    payload = pack_payload(encode_rates(cluster.view, blobs), blobs)
    other = decode_rates(*unpack_payload(payload))
    assert comparable_rates(other.view()) == comparable_rates(cluster.view)
    recorded.state = other
    for second in range(350, 450):
        cluster.tick({"a": [second * 3, second], "b": [second]})
        cluster.read_sizes(1 + second % 2, {"a": {0: 300 * second, 1: 100 * second}})
        assert comparable_rates(recorded.take()) == comparable_rates(cluster.view)
    assert cluster.view.history("a", 300)[-1].value == pytest.approx(4.0)
    assert other.view().in_bytes.history("a", 3600)[5].value == pytest.approx(400)
    assert other.view().per_s(CLUSTER) == cluster.view.per_s(CLUSTER)


@pytest.mark.slow
def test_idle_topics_take_almost_no_space_in_a_recording() -> None:
    cluster = Cluster(*(topic(f"t{number}") for number in range(200)))
    recorded = Recorded(cluster)
    for second in range(5):
        cluster.tick({f"t{number}": [second] for number in range(200)})
        recorded.take()
    busy = recorded.bytes[-1]
    for _ in range(65):  # So low a rate takes a minute to reach zero.
        cluster.tick({f"t{number}": [5] for number in range(200)})
        recorded.take()
    assert recorded.bytes[-1] < 1_000
    assert busy < 10_000


def test_rate_sampling_statistics_round_trip_through_a_recording() -> None:
    cluster = Cluster(topic("a"))
    cluster.tick({"a": [1]})
    view = cluster.store.snapshot(5.0, CLOCK, own=OwnTraffic(1.5, 2.5), active_period_s=3.0)
    blobs: Blobs = []
    state = RatesState()
    apply_rates_delta(state, encode_rates_delta(view, EMPTY_RATES, [[], [], []], blobs), blobs)
    assert (state.view().own, state.view().active_period_s) == (OwnTraffic(1.5, 2.5), 3.0)


@pytest.mark.slow
def test_decoding_corrupt_rates_either_succeeds_or_raises_protocol_error() -> None:
    rng = random.Random(3)
    cluster = Cluster(topic("a", (1, 2)), topic("b", (3,)))
    before = cluster.view
    for second in range(4):
        before = cluster.view
        cluster.tick({"a": [second * 3, second], "b": [0]})
    for number in range(1_000):
        blobs: Blobs = []
        is_whole = bool(number % 2)
        document = (
            encode_rates(cluster.view, blobs)
            if is_whole
            else encode_rates_delta(cluster.view, before, [[], [], []], blobs)
        )
        payload = bytearray(pack_payload(document, blobs))
        for _ in range(rng.randint(1, 4)):
            payload[rng.randrange(len(payload))] = rng.randrange(256)
        try:
            if is_whole:
                decode_rates(*unpack_payload(bytes(payload))).view()
            else:
                state = RatesState()
                apply_rates_delta(state, *unpack_payload(bytes(payload)))
                state.view()
        except ProtocolError:
            continue


def test_rates_that_are_lower_bounds_round_trip_through_a_recording() -> None:
    cluster = Cluster(topic("t", (1, 2)))
    recorded = Recorded(cluster)
    for second in range(15):
        live = cluster.tick({"t": [10 * second, None]})
        replayed = recorded.take()
    assert comparable_rates(replayed) == comparable_rates(live)
    assert (replayed.with_lower_bounds.per_s(CLUSTER), replayed.unmeasured) == (LowerBound(10), ("t-1", 1))

    blobs: Blobs = []
    encoded = encode_rates(live, blobs)
    assert comparable_rates(decode_rates(encoded, blobs).view()) == comparable_rates(live)

    # Releases up to 0.7.0 moved such arrays to the end, and left a copy without the lower bounds.
    totals = encoded["totals"]
    totals["lower_bounds"] = []
    for index in (totals["shown"], *(values for _, _, values in totals["tiers"])):
        totals["lower_bounds"].append([index, len(blobs)])
        blobs.append(blobs[index])
        blobs[index] = bytes(len(blobs[index]))
    assert comparable_rates(decode_rates(encoded, blobs).view()) == comparable_rates(live)
