"""Rates for sequences of samples: gaps, restarts and backfills, without spikes."""

import pytest

from ktui.adapters.rates.keys import CLUSTER
from ktui.lower_bound import LowerBound
from tests.adapters.rates.samples import CLOCK, EPOCH, Cluster, topic


def test_first_offset_sample_gives_no_rate() -> None:
    cluster = Cluster(topic())
    view = cluster.ticks("t", 500)
    assert view.per_s("t") is None
    assert view.per_s(CLUSTER) is None
    assert view.spark("t", 2) == (None, None)


def test_steady_traffic_gives_a_steady_rate() -> None:
    view = Cluster(topic()).ticks("t", *range(0, 1000, 100))
    assert view.messages_per_s("t") == view.per_s(1) == view.per_s(CLUSTER) == 100
    assert view.per_s(2) == 0
    assert view.spark("t", 4) == (100.0,) * 4
    assert view.busiest(3) == ("t",)


def test_idle_topic_has_a_zero_rate_and_takes_no_space_in_the_rate_history() -> None:
    cluster = Cluster(topic())
    view = cluster.ticks("t", 5, 5, 5, 5)
    assert view.per_s("t") == 0
    assert view.spark("t", 5) == (None, None, 0, 0, 0)
    assert len(cluster.store.topics) == 0
    assert view.busiest(3) == ()


def test_rate_history_shows_zeros_for_the_time_before_a_topic_became_active() -> None:
    view = Cluster(topic()).ticks("t", 5, 5, 5, 25)
    assert view.spark("t", 4) == (None, 0, 0, 20)


def test_sudden_rate_changes_are_shown_within_four_seconds() -> None:
    cluster = Cluster(topic())
    offset = 0
    for rate, seconds in ((10, 20), (1000, 20), (20_000, 20), (10, 20), (0, 20)):
        for second in range(seconds):
            offset += rate
            view = cluster.ticks("t", offset)
            if second >= 3:
                assert view.per_s("t") == rate
                assert view.spark("t", 1) == (rate,)


def test_rate_history_has_a_gap_only_for_topics_led_by_an_unresponsive_broker() -> None:
    cluster = Cluster(topic("a", (1,)), topic("b", (2,)))
    for n in range(5):
        cluster.tick({"a": [n * 10], "b": [n * 10]})
    for n in range(5, 10):
        cluster.brokers[2] = False
        view = cluster.tick({"a": [n * 10]}, failed={"b": [0]})
    assert view.spark("a", 6) == (10.0,) * 6
    assert view.spark("b", 7) == (10, 10, None, None, None, None, None)
    assert view.per_s("a") == view.per_s(1) == 10
    assert view.per_s("b") is view.per_s(2) is view.per_s(CLUSTER) is None
    cluster.brokers[2] = True
    for n in range(10, 13):
        view = cluster.tick({"a": [n * 10], "b": [10**7 + n * 10]})
    assert view.spark("b", 5) == (None, None, None, 10, 10)
    assert view.per_s(CLUSTER) == 20


def test_current_rate_is_kept_after_one_missed_sample_and_unknown_after_two() -> None:
    cluster = Cluster(topic())
    view = cluster.ticks("t", 0, 10, 20, None)
    assert view.spark("t", 2) == (10, None)
    assert view.per_s("t") == 10
    view = cluster.ticks("t", None)
    assert view.per_s("t") is None


def test_rate_history_is_backfilled_when_a_delayed_offset_sample_arrives() -> None:
    view = Cluster(topic()).ticks("t", 0, 10, 20, None, None, 50)
    assert view.spark("t", 6) == (None, 10, 10, 10, 10, 10)


def test_rate_history_keeps_the_gap_left_by_a_failed_offset_request() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", 0, 10, 20)
    cluster.tick({}, failed={"t": [0]})
    view = cluster.ticks("t", 5000, 5010)
    assert view.spark("t", 5) == (10, 10, None, None, 10)


def test_topic_rate_history_has_a_gap_if_one_partition_was_not_sampled() -> None:
    cluster = Cluster(topic("t", (1, 2)))
    for n in range(4):
        cluster.tick({"t": [n * 10, n * 10]})
    view = cluster.tick({"t": [40, None]})
    assert view.spark("t", 2) == (20, None)
    assert view.per_s(1) == 10
    assert view.spark(1, 1) == (10,)
    assert view.spark(2, 1) == (None,)


def test_rate_neither_spikes_nor_goes_negative_after_log_truncation_or_topic_changes() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", 1000, 1010, 1020, 300, 310, 320)
    assert cluster.view.spark("t", 6) == (None, 10, 10, None, 10, 10)
    cluster.tracks["t"].update_metadata(topic(id_=b"2" * 16))
    cluster.ticks("t", 90_000, 90_010)
    cluster.tracks["t"].update_metadata(topic(leaders=(1, 2), id_=b"2" * 16))
    cluster.tick({"t": [90_020, 50_000]})
    view = cluster.tick({"t": [90_030, 50_010]})
    assert view.spark("t", 4) == (None, 10, None, 20)
    known = [value for value in view.spark("t", 300) if value is not None]
    assert min(known) >= 0
    assert max(known) == 20


def test_cluster_rate_stays_known_while_a_new_topic_has_no_rate_yet() -> None:
    cluster = Cluster(topic("a"))
    cluster.ticks("a", 0, 10)
    cluster.tracks["b"] = type(cluster.tracks["a"])(topic("b"))
    view = cluster.tick({"a": [20], "b": [700]})
    assert view.per_s(CLUSTER) == view.per_s(1) == 10
    assert view.per_s("b") is None


def test_cluster_rate_stays_known_if_a_missing_broker_leads_no_partitions() -> None:
    cluster = Cluster(topic())
    cluster.brokers[3] = None
    view = cluster.ticks("t", 0, 10)
    assert view.per_s(CLUSTER) == 10
    assert view.per_s(3) is None


def test_rate_history_has_no_gaps_if_a_topic_is_sampled_only_every_third_poll() -> None:
    cluster = Cluster(topic(), patience_s=4.0)
    view = cluster.ticks("t", 0, None, None, 30, None, None, 60)
    assert view.spark("t", 6) == (10, 10, 10, 10, 10, 10)
    view = cluster.ticks("t", None)
    assert view.per_s("t") == view.per_s(CLUSTER) == 10


def test_rate_store_distinguishes_an_idle_topic_from_a_topic_with_an_unknown_rate() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", 0, 10, 20, 20)
    track = cluster.tracks.pop("t")
    cluster.store.mark_idle(track)
    assert cluster.tick({}).per_s("t") == 0
    cluster.store.mark_unknown(["t"])
    assert cluster.tick({}).per_s("t") is None
    cluster.store.confirm_idle(["t"], cluster.clock)
    assert cluster.tick({}).spark("t", 3) == (0, None, 0)


@pytest.mark.parametrize("first", [20, 0], ids=["never active", "active before"])
@pytest.mark.parametrize(("after", "gap"), [(20, 0), (21, None), (19, None)])
def test_failed_samples_count_as_zero_only_if_offsets_are_unchanged(
    first: int, after: int, gap: int | None
) -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", first, 20, 20, 20)
    for _ in range(5):
        view = cluster.tick({}, failed={"t": [0]})
    assert view.spark("t", 1) == (None,)
    view = cluster.ticks("t", after, after, after)
    assert view.spark("t", 8)[:6] == (gap,) * 6
    assert view.spark("t", 2) == (0, 0)
    if gap == 0:
        assert view.spark("t", 11)[:3] == (20 - first, 0, 0)


@pytest.mark.parametrize("first", [20, 0], ids=["never active", "active before"])
def test_idle_topic_keeps_its_zeros_if_a_sample_from_before_a_failure_confirms_them(first: int) -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", first, 20, 20, 20)
    cluster.store.mark_idle(cluster.tracks.pop("t"))
    cluster.tick({})
    sampled_at = cluster.clock - 0.5
    for _ in range(3):
        cluster.store.mark_unknown(["t"])
        cluster.tick({})
    cluster.store.confirm_idle(["t"], sampled_at)
    assert cluster.tick({}).spark("t", 5) == (0,) * 5


def test_new_records_on_an_idle_topic_are_averaged_over_the_time_since_its_last_sample() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", 0, 10, 20, 20)
    track = cluster.tracks.pop("t")
    cluster.store.mark_idle(track)
    for _ in range(10):
        cluster.tick({})
    back = Cluster(topic()).tracks["t"]
    back.set_baseline(0, 20, CLOCK + 3.9)
    back.record_offsets((0,), (120,), CLOCK + 13.9)
    cluster.store.mark_active("t")
    cluster.store.backfill(back, CLOCK + 4, EPOCH + 14, CLOCK + 14)
    cluster.tracks["t"] = back
    view = cluster.tick({"t": [130]})
    assert view.spark("t", 13) == (10, 0, *(pytest.approx(10.0),) * 11)


def test_new_topic_does_not_inherit_the_rate_history_of_a_deleted_topic() -> None:
    cluster = Cluster(topic("a"))
    cluster.ticks("a", 0, 10, 20)
    del cluster.tracks["a"]
    cluster.store.forget(["a"])
    cluster.tracks["b"] = type(Cluster(topic("b")).tracks["b"])(topic("b"))
    view = cluster.ticks("b", 0, 5)
    assert view.per_s("a") is None
    assert view.spark("b", 5) == (None, None, None, None, 5)


def test_partition_rate_history_is_kept_only_for_selected_topics() -> None:
    cluster = Cluster(topic("t", (1, 2)), topic("u"))
    cluster.store.partitions.select_topics([("t", 2)])
    for n in range(7):
        view = cluster.tick({"t": [n * 10, n * 30], "u": [n]})
    assert view.spark(("t", 1), 3) == (30, 30, 30)
    assert view.per_s(("t", 0)) == 10
    assert view.per_s(("u", 0)) is None
    assert cluster.tick({"t": [70, None], "u": [8]}).spark(("t", 1), 2) == (30, None)
    cluster.store.partitions.select_topics([])
    assert cluster.tick({"t": [80, 240]}).per_s(("t", 0)) is None


@pytest.mark.slow
def test_at_most_5000_partitions_have_a_rate_history() -> None:
    cluster = Cluster(topic("a", (1,) * 3000), topic("b", (1,) * 3000))
    cluster.store.partitions.select_topics([("a", 3000), ("b", 3000)], [("on screen", 10)])
    assert cluster.store.partitions.left_out == 1000
    cluster.tick({"a": [0] * 3000, "b": [0] * 3000})
    view = cluster.tick({"a": [1] * 3000, "b": [1] * 3000})
    assert view.per_s(("a", 2999)) == view.per_s(("b", 1999)) == 1
    assert view.per_s(("b", 2000)) is None


@pytest.mark.slow
def test_rate_history_is_shortened_with_a_notice_at_the_memory_limit() -> None:
    names = [f"t{n}" for n in range(200)]
    memory_limit = 200 * 4 * 50 + 100_000
    cluster = Cluster(*(topic(name) for name in names), memory_bytes=memory_limit)
    for n in range(80):
        view = cluster.tick({name: [n * 10] for name in names})
    assert cluster.store.topics.frames.bytes + cluster.store.totals.slots.frames.bytes <= memory_limit
    assert view.history_note is not None
    assert "200 active topics" in view.history_note
    assert view.per_s("t7") == 10
    assert Cluster(topic()).ticks("t", 0, 1).history_note is None


@pytest.mark.slow
def test_rate_history_ends_at_the_latest_sample_at_both_fine_and_coarse_resolution() -> None:
    cluster = Cluster(topic())
    view = cluster.ticks("t", *range(0, 4000, 10))
    minute = view.history("t", 60)
    assert [point.value for point in minute] == [10.0] * 60
    assert minute[-1].at == view.at
    assert minute[-1].at - minute[0].at == 59
    hour = view.history(CLUSTER, 3600)
    assert hour[1].at - hour[0].at == 10
    assert hour[-1].at == view.at
    assert [point.at for point in hour] == sorted(point.at for point in hour)


def test_total_rates_are_lower_bounds_while_one_partition_is_unreadable() -> None:
    cluster = Cluster(topic("payments", (1, 1, 2)), topic("orders", (1,)))
    for second in range(1, 40):
        unreadable = second > 3
        offsets = {
            "payments": [None if unreadable else second, 2 * second, 4 * second],
            "orders": [8 * second],
        }
        view = cluster.tick(offsets, failed={"payments": [0]} if unreadable else {})

    rates = [view.with_lower_bounds.per_s(key) for key in (CLUSTER, 1, 2, "payments", "orders")]
    assert rates == [LowerBound(14), LowerBound(10), 4, LowerBound(6), 8]
    assert (view.per_s(CLUSTER), view.spark("payments", 1)) == (None, (None,))
    assert view.unmeasured == ("payments-0", 1)
    assert view.with_lower_bounds.history(CLUSTER, 3_600)[1].value == LowerBound(14)
    assert view.busiest(2) == ("orders", "payments")

    for second in (40, 41):
        view = cluster.tick({"payments": [second, 2 * second, 4 * second], "orders": [8 * second]})
    assert (view.with_lower_bounds.per_s(CLUSTER), view.unmeasured) == (15, None)


def test_rate_is_unknown_rather_than_a_partial_total_if_no_partition_was_sampled() -> None:
    cluster = Cluster(topic())
    view = cluster.ticks("t", 0, 10, 20, None, None)
    assert [view.with_lower_bounds.per_s(key) for key in (CLUSTER, 1, "t")] == [None] * 3


@pytest.mark.slow
def test_topic_is_not_reported_as_having_gone_idle_during_a_sampling_gap() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", *range(0, 900, 10))
    for _ in range(120):
        gap_end = cluster.tick({}, failed={"t": [0]}).at
    (stop,) = cluster.ticks("t", *[900] * 40).stopped
    assert stop.at >= gap_end


@pytest.mark.slow
def test_rate_snapshots_of_an_idle_cluster_stop_changing_once_past_traffic_leaves_the_chart() -> None:
    cluster = Cluster(topic())
    before = cluster.ticks("t", 0, *[10] * 100)
    assert not cluster.ticks("t", 10).is_like(before)
    before = cluster.ticks("t", *[10] * 200)
    assert cluster.ticks("t", 10).is_like(before)
