from __future__ import annotations

import pytest

from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.paths import path_of, place_at
from ktui.tui.actions.screens import SCREENS


@pytest.mark.parametrize(
    ("path", "place"),
    [
        ("/groups", Place("groups")),
        ("/groups/reports", Place("group", "reports")),
        ("/groups/a%2Fb%20%25c", Place("group", "a/b %c")),
        ("/topics/orders", Place("topic", "orders")),
        ("/brokers/2", Place("broker", 2)),
        ("/why/reports", Place("why", "reports")),
        ("/tail/orders", Place("tail", "orders")),
    ],
)
def test_an_address_and_its_place(path: str, place: Place) -> None:
    assert (place_at(path), path_of(place)) == (place, path)


@pytest.mark.parametrize("path", ["/nothing", "/why", "/brokers/one", "/events/orders", "/broker-settings/1"])
def test_an_address_of_nothing(path: str) -> None:
    assert place_at(path) is None


def test_the_chart_of_a_broker_is_not_taken_for_that_of_a_topic() -> None:
    assert path_of(Place("chart", 1)) == "/chart"


def test_the_address_of_every_place_opens() -> None:
    places = [Place(screen.name, subject) for screen in SCREENS for subject in (None, 1, "orders")]
    assert [place for place in places if place_at(path_of(place)) is None] == []
