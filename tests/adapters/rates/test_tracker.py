"""Rates from scripted samples never go negative or spike, whatever happens to the log."""

from math import inf, isnan

from ktui.adapters.rates.tracker import NEVER, TopicRateTracker
from tests.adapters.rates.samples import topic

OTHER_ID = b"2" * 16


def track(*leaders: int) -> TopicRateTracker:
    return TopicRateTracker(topic(leaders=leaders or (1,)))


def test_rate_is_the_offset_growth_between_two_samples_divided_by_the_elapsed_time() -> None:
    made = track()
    made.record_offsets((0,), (100,), 10.0)
    assert isnan(made.rate())
    made.record_offsets((0,), (350,), 12.5)
    assert made.rate() == 100
    assert made.sampled_at() == made.moved_at == 12.5


def test_each_partition_rate_uses_its_own_sample_times() -> None:
    made = track(1, 2)
    made.record_offsets((0,), (0,), 10.0)
    made.record_offsets((1,), (0,), 10.5)
    made.record_offsets((0,), (100,), 11.0)
    made.record_offsets((1,), (100,), 12.5)
    assert made.rate() == 150
    assert made.sampled_at() == 11.0


def test_rate_is_unknown_for_one_sample_after_log_truncation() -> None:
    made = track()
    for at, offset in ((1, 1000), (2, 1100), (3, 900)):
        made.record_offsets((0,), (offset,), at)
    assert isnan(made.rate())
    made.record_offsets((0,), (950,), 4)
    assert made.rate() == 50


def test_rate_is_unknown_for_one_sample_after_a_topic_is_recreated_with_higher_offsets() -> None:
    made = track()
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (20,), 2)
    assert made.update_metadata(topic(id_=OTHER_ID))
    made.record_offsets((0,), (5000,), 3)
    assert isnan(made.rate())
    made.record_offsets((0,), (5010,), 4)
    assert made.rate() == 10


def test_rate_becomes_unknown_when_the_leader_epoch_decreases() -> None:
    made = track()
    made.record_epochs((0,), (5,))
    made.record_offsets((0,), (10,), 1)
    made.record_epochs((0,), (0,))
    made.record_offsets((0,), (9_000,), 2)
    assert isnan(made.rate())


def test_rate_stays_known_when_the_leader_epoch_increases() -> None:
    made = track()
    made.record_epochs((0,), (5,))
    made.record_offsets((0,), (10,), 1)
    made.record_epochs((0,), (6,))
    made.record_offsets((0,), (30,), 2)
    assert made.rate() == 20


def test_topic_rate_is_unknown_until_an_added_partition_has_two_samples() -> None:
    made = track(1)
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (20,), 2)
    assert made.update_metadata(topic(leaders=(1, 2)))
    assert made.sampled_at() == NEVER
    made.record_offsets((0, 1), (30, 7000), 3)
    assert isnan(made.rate())
    made.record_offsets((0, 1), (40, 7005), 4)
    assert made.rate() == 15


def test_records_written_while_sampling_fails_cause_no_rate_spike() -> None:
    made = track()
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (20,), 2)
    made.fail((0,))
    assert isnan(made.rate())
    made.record_offsets((0,), (100_000,), 10)
    assert isnan(made.rate())
    made.record_offsets((0,), (100_010,), 11)
    assert made.rate() == 10


def test_rate_from_a_delayed_offset_sample_is_averaged_over_the_time_since_the_previous_sample() -> None:
    made = track()
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (40,), 4)
    assert made.rate() == 10


def test_topic_rate_comes_from_the_other_partitions_if_one_is_leaderless() -> None:
    made = track(1, -1)
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (20,), 2)
    assert made.rate() == 10
    assert made.sampled_at() == 2
    assert made.groups == ((1, (0,)),)
    assert made.update_metadata(topic(leaders=(1, 3)))
    assert isnan(made.rate())


def test_a_topic_without_leaders_has_no_rate() -> None:
    made = track(-1, -1)
    assert isnan(made.rate())
    assert made.sampled_at() == inf


def test_rate_stays_known_when_the_leader_changes() -> None:
    made = track(1)
    made.record_offsets((0,), (10,), 1)
    assert made.update_metadata(topic(leaders=(2,)))
    made.record_offsets((0,), (30,), 2)
    assert made.rate() == 20


def test_rate_tracker_reports_no_change_if_new_metadata_has_the_same_leaders() -> None:
    made = track(1, 2)
    same = topic(leaders=(1, 2))
    assert not made.update_metadata(same)
    assert made.table is same.table


def test_rate_tracker_extrapolates_offsets_from_the_last_sample() -> None:
    made = track()
    assert made.offset_at(0, 1) is None
    made.record_offsets((0,), (10,), 1)
    made.record_offsets((0,), (20,), 2)
    assert made.offset_at(0, 2.5) == 25
    assert made.offset_at(1, 2.5) is None


def test_last_sampled_end_offset_is_kept_while_a_partition_is_leaderless() -> None:
    one = track(1, 2)
    one.record_epochs((0, 1), (7, 7))
    one.record_offsets((0, 1), (40, 0), 1.0)
    one.fail((0, 1))
    one.update_metadata(topic(leaders=(-1, -1)))
    assert one.last_end_offsets().samples == {0: (40, 7), 1: (0, 7)}
    one.update_metadata(topic(leaders=(3, -1)))
    assert one.last_end_offsets().samples == {0: (40, 7), 1: (0, 7)}
    one.record_epochs((0,), (9,))
    one.record_offsets((0,), (50,), 2.0)
    assert one.last_end_offsets().samples == {0: (50, 9), 1: (0, 7)}
    assert one.rates[0] != one.rates[0]  # The new leader may have another log, so the rate is unknown.
