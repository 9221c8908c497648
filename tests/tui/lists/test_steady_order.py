"""The order in which nearly equal rates keep their places."""

from itertools import combinations, pairwise
from random import Random

import pytest

from ktui.tui.lists.steady_order import SteadyOrder


def test_first_order_is_exact() -> None:
    assert SteadyOrder().arrange({"a": 24, "b": 25, "c": 0, "d": 500}) == ["d", "b", "a", "c"]


@pytest.mark.parametrize("rate", [0.5, 5, 50])
def test_equal_random_traffic_rarely_swaps(rate: float) -> None:
    random = Random(1)
    order = SteadyOrder()
    orders = [
        order.arrange({name: max(0, random.gauss(rate, (rate / 60) ** 0.5)) for name in "ab"})
        for _ in range(100)
    ]
    assert sum(one != other for one, other in pairwise(orders)) <= 1


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        ({"a": 100, "b": 110}, "ab"),
        ({"a": 100, "b": 120}, "ba"),
        ({"a": 0, "b": 0.02}, "ba"),
        ({"a": 100, "new": 105}, ["a", "new"]),
        ({"a": 100, "new": 200}, ["new", "a"]),
    ],
)
def test_only_a_clear_lead_overtakes(later: dict[str, float], expected: str | list[str]) -> None:
    order = SteadyOrder()
    order.arrange({"a": 100, "b": 90})
    assert order.arrange(later) == list(expected)


def test_small_steps_do_not_add_up_to_a_wrong_order() -> None:
    order = SteadyOrder()
    names = [f"t{number}" for number in range(30)]
    order.arrange({name: 1_000 - place for place, name in enumerate(names)})
    rates = {name: 100 * 1.05**place for place, name in enumerate(names)}
    arranged = order.arrange(rates)
    assert sorted(arranged) == sorted(names)
    assert all(rates[lower] <= 1.15 * rates[upper] for upper, lower in combinations(arranged, 2))
