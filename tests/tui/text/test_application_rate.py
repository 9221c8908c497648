import random

import pytest

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.lower_bound import LowerBound
from ktui.tui.text.application_rate import application_history, split_produce_rate
from ktui.tui.text.header import HeaderContext, header_segments
from ktui.tui.views.overview.broker_rates import broker_rate, broker_samples
from ktui.widgets.text.cells import plain
from tests.adapters.rates.samples import Cluster, topic
from tests.tui.builders import small
from tests.tui.rate_builders import rates

VIEW = rates(
    {
        CLUSTER: (None, 40.0, 38.5),
        "orders": (None, 14.5, 14.5),
        "__consumer_offsets": (None, 20.0, 20.0),
        "__transaction_state": (None, 5.5, 4.0),
    }
)


def test_message_rate_in_the_header_excludes_internal_topics() -> None:
    assert split_produce_rate(VIEW) == (14.5, 24.0)
    assert [value for _, value in application_history(VIEW, 300)] == [None, 14.5, 14.5]
    assert any(
        plain(each.runs) == "14 msg/s"
        for each in header_segments(small(), HeaderContext("local", rates=VIEW))
    )


def test_application_message_rate_is_zero_if_only_internal_topics_have_traffic() -> None:
    still = rates({CLUSTER: (20.01,), "__consumer_offsets": (20.0,)})
    assert split_produce_rate(still) == (0.0, 20.0)
    assert [value for _, value in application_history(still, 300)] == [0.0]


def test_rate_excluding_internal_topics_is_unknown_before_the_first_sample() -> None:
    assert split_produce_rate(EMPTY_RATES).by_applications is None


@pytest.mark.slow
def test_brokers_add_up_to_the_cluster_under_bursty_traffic_and_in_an_outage() -> None:
    dice = random.Random(1)
    cluster = Cluster(topic("orders", (1, 2, 3)), topic("__consumer_offsets", (1,)))
    ends = [0, 0, 0]
    cluster.tick({"orders": ends, "__consumer_offsets": [0]})
    for second in range(1, 60):
        written = [dice.choice((0, 5, 6, 40)) for _ in ends]
        ends = [end + count for end, count in zip(ends, written, strict=True)]
        cluster.brokers[3] = is_up = second < 40
        view = cluster.tick({"orders": ends if is_up else ends[:2], "__consumer_offsets": [500 * second]})
        total = split_produce_rate(view).by_applications
        assert float(total) == pytest.approx(sum(broker_rate(view, broker) or 0 for broker in (1, 2, 3)))
        assert isinstance(total, LowerBound) is (second > 40)
        assert (broker_samples(view, 1, 60)[-1:], view.spark(1, 1)) == ((written[0],), (written[0] + 500,))
