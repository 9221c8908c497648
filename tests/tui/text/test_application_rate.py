from __future__ import annotations

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.text.application_rate import application_history, split_produce_rate
from ktui.tui.text.header import HeaderContext, header_segments
from ktui.widgets.text.cells import plain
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
