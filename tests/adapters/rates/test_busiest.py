"""The ranking of the busiest topics."""

import pytest

from ktui.adapters.rates.busiest import RECENT_S, busiest_topics
from ktui.tui.lists.slices import run_steps_sync
from tests.adapters.rates.samples import Cluster, topic


@pytest.mark.slow
def test_topic_ranks_as_the_busiest_within_ten_seconds_of_a_traffic_surge() -> None:
    cluster = Cluster(topic("calm"), topic("busy"))
    calm = busy = 0
    for second in range(120):
        calm += 50
        busy += 1 if second < 60 else 0 if second % 3 == 0 else 500
        cluster.tick({"calm": [calm], "busy": [busy]})
        first = [each.name for each in run_steps_sync(busiest_topics(cluster.view, 1))]
        assert first == (["calm"] if second < 60 else ["busy"]) or second in (0, *range(60, 70))
    (most,) = run_steps_sync(busiest_topics(cluster.view, 1))
    assert most.per_s == cluster.view.per_s("busy") == pytest.approx(333, rel=0.05)
    assert most.before is not None
    assert most.before < most.per_s / 2


def test_busiest_topics_are_sorted_by_rate_and_exclude_idle_ones() -> None:
    cluster = Cluster(*(topic(f"t{number}") for number in range(9)))
    for second in range(RECENT_S + 5):
        cluster.tick({f"t{number}": [number * second * (1 + second % 2)] for number in range(9)})
    found = run_steps_sync(busiest_topics(cluster.view, 20))
    assert len(found) == 8
    assert [each.per_s for each in found] == sorted((each.per_s for each in found), reverse=True)
    assert run_steps_sync(busiest_topics(Cluster(topic()).view, 5)) == ()


def test_topic_is_dropped_from_the_busiest_topics_after_its_rate_becomes_unknown() -> None:
    cluster = Cluster(topic("gone"), topic("here"))
    for second in range(1, 30):
        cluster.tick({"gone": [second * 500 if second < 15 else None], "here": [second * 5]})
        names = [each.name for each in run_steps_sync(busiest_topics(cluster.view, 5))]
        assert second < 3 or names == (["gone", "here"] if second < 16 else ["here"])


@pytest.mark.slow
def test_topic_that_stops_is_listed_last_with_a_rate_of_zero_for_a_while() -> None:
    cluster = Cluster(topic("stops"), topic("stays"))
    listed = {}
    for second in range(110):
        cluster.tick({"stops": [500 * min(second, 60)], "stays": [5 * second]})
        listed[second] = run_steps_sync(busiest_topics(cluster.view, 5))
    for second in (64, 95):
        assert [busy[:2] for busy in listed[second]] == [("stays", 5), ("stops", 0)]
    assert listed[109] == (("stays", 5, 5),)


def test_earlier_rate_ignores_the_backlog_that_follows_a_failover() -> None:
    cluster = Cluster(topic("clicks"))
    for second in range(150):
        written = 500 * (60 if 70 <= second < 72 else second)
        cluster.tick({"clicks": [None if 60 < second < 70 else written]})
    assert run_steps_sync(busiest_topics(cluster.view, 1)) == (("clicks", 500, 500),)


def test_earlier_rate_leaves_out_a_recent_surge() -> None:
    rates = Cluster(topic()).ticks("t", *(10 * at + 240 * max(0, at - 100) for at in range(126)))
    assert run_steps_sync(busiest_topics(rates, 1)) == (("t", 250, 10),)
