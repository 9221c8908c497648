from __future__ import annotations

import pytest

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.paths import location_path, parse_location
from ktui.tui.actions.screens import SCREENS


@pytest.mark.parametrize(
    ("path", "place"),
    [
        ("/groups", Location("groups")),
        ("/groups/reports", Location("group", "reports")),
        ("/groups/a%2Fb%20%25c", Location("group", "a/b %c")),
        ("/topics/orders", Location("topic", "orders")),
        ("/brokers/2", Location("broker", 2)),
        ("/why/reports", Location("why", "reports")),
        ("/tail/orders", Location("tail", "orders")),
    ],
)
def test_an_address_and_its_place(path: str, place: Location) -> None:
    assert (parse_location(path), location_path(place)) == (place, path)


@pytest.mark.parametrize("path", ["/nothing", "/why", "/brokers/one", "/events/orders", "/broker-settings/1"])
def test_an_address_of_nothing(path: str) -> None:
    assert parse_location(path) is None


def test_the_chart_of_a_broker_is_not_taken_for_that_of_a_topic() -> None:
    assert location_path(Location("chart", 1)) == "/chart"


def test_the_address_of_every_place_opens() -> None:
    places = [Location(screen.name, subject) for screen in SCREENS for subject in (None, 1, "orders")]
    assert [place for place in places if parse_location(location_path(place)) is None] == []
