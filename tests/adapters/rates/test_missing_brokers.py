"""The cluster's rate while brokers are missing."""

import pytest

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.store import RateStore, Tick


@pytest.mark.parametrize(("brokers", "rate"), [({1: True, 2: None}, 0), ({1: None, 2: None}, None)])
def test_cluster_rate_is_unknown_instead_of_zero_if_all_brokers_are_missing(
    brokers: dict[int, bool | None], rate: float | None
) -> None:
    store = RateStore()
    for now in (1.0, 2.0, 3.0):
        list(store.record_tick(Tick(now, now, now - 1, 1.0, lambda _: 0.0, brokers), {}))
    assert store.snapshot(3.0, 3.0, own=None, active_period_s=1.0).per_s(CLUSTER) == rate
