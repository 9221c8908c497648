import pytest

from ktui.adapters.polling.topics import TopicsPoller
from tests.adapters.polling.poll_states import state


@pytest.mark.parametrize(
    ("size", "period_s"),
    [(0, 1.0), (100_000, 1.0), (220_000, 2.2), (440_000, 4.4), (1_000_000, 5.0), (8_800_000, 8.8)],
)
def test_metadata_is_polled_less_often_as_the_response_grows(size: int, period_s: float) -> None:
    poller = TopicsPoller(state()[0], lambda new, gone, short: None)
    poller.bytes = size
    assert poller.period_s() == pytest.approx(period_s)
    assert poller.is_paced is (period_s > 1)
