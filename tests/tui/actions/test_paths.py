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
        ("/tail/orders?filter=key=a%2Bb%20%26%2F%3F", Location("tail", "orders", "key=a+b &/?")),
    ],
)
def test_screen_location_round_trips_through_its_url_path(path: str, place: Location) -> None:
    assert (parse_location(path), location_path(place)) == (place, path)


@pytest.mark.parametrize("path", ["/nothing", "/why", "/brokers/one", "/events/orders", "/broker-settings/1"])
def test_invalid_url_path_resolves_to_no_screen(path: str) -> None:
    assert parse_location(path) is None


def test_url_path_of_a_broker_chart_omits_the_broker_id() -> None:
    assert location_path(Location("chart", 1)) == "/chart"


def test_url_path_of_every_screen_parses() -> None:
    places = [Location(screen.name, subject) for screen in SCREENS for subject in (None, 1, "orders")]
    assert [place for place in places if parse_location(location_path(place)) is None] == []
