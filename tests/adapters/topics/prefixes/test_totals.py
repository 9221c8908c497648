from ktui.adapters.cluster.partition_states import State
from ktui.adapters.rates.past.model import PastTraffic
from ktui.adapters.rates.periods import Period
from ktui.adapters.topics.prefixes.history import GroupHistory
from ktui.adapters.topics.prefixes.totals import TopicGroup, sum_known
from ktui.lower_bound import LowerBound
from tests.tui.builders import partition, topic
from tests.tui.rate_builders import rates


def test_sum_with_an_unknown_part_is_a_lower_bound() -> None:
    sums = [sum_known(parts) for parts in ((1, 2), (1, None), (LowerBound(1), 2), (None, None))]
    assert sums == [3, LowerBound(1), LowerBound(3), None]


def test_health_counts_the_worst_state_across_topics_and_a_deletion_does_not_hide_it() -> None:
    short = [topic(name, [partition(0, [1, 2, 3], [1])]) for name in "ab"]
    group = TopicGroup("", [topic("ok"), *short, topic("gone", is_deleting=True)])
    assert group.health(None) == (State.UNDER_MIN_ISR, 2)


def test_history_is_summed_only_where_every_active_topic_is_known() -> None:
    past = PastTraffic(periods={"a": [Period(0, 20, 1)], "b": [Period(5, 10, 2), Period(10, 30, 4)]})
    live = rates({"a": (1.0, 2.0, 3.0), "b": (10.0, None, 30.0), "c": (5.0,) * 3}, past=past)
    groups = [TopicGroup(names, [*map(topic, names)]) for names in ("ab", "c")]
    summed = GroupHistory(groups, live.topics.slots).snapshot(live, {"ab": 33.0, "c": LowerBound(5)})
    assert summed.spark("ab", 3) == (11, None, 33)
    assert [summed.with_lower_bounds.per_s(label) for label in ("ab", "c")] == [33, LowerBound(5)]
    assert summed.past is not None
    assert (summed.past.periods, summed.past.missing) == ({"ab": [(5, 10, 3), (10, 20, 5)]}, {"c"})
