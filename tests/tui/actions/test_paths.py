from datetime import datetime, timedelta

import pytest

from ktui.tui.actions.page_stack import Location, PageStack
from ktui.tui.actions.paths import location_path, parse_location, visitor_zone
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
        ("/tail/orders?start=earliest", Location("tail", "orders", start="earliest")),
        ("/topics/orders?tab=configuration", Location("topic", "orders", "configuration")),
    ],
)
def test_screen_location_round_trips_through_its_url_path(path: str, place: Location) -> None:
    assert (parse_location(path), location_path(place)) == (place, path)


@pytest.mark.parametrize(
    "path",
    ["/nothing", "/why", "/tail/orders?start=never", "/brokers/one", "/events/orders", "/broker-settings/1"],
)
def test_invalid_url_path_resolves_to_no_screen(path: str) -> None:
    assert parse_location(path) is None


def test_url_path_of_a_broker_chart_omits_the_broker_id() -> None:
    assert location_path(Location("chart", 1)) == "/chart"


def test_url_path_of_every_screen_parses() -> None:
    places = [Location(screen.name, subject) for screen in SCREENS for subject in (None, 1, "orders")]
    assert [place for place in places if parse_location(location_path(place)) is None] == []


def test_filter_of_a_list_round_trips_through_its_url_path() -> None:
    path = location_path(Location("topics", list_filter="a b&"))
    assert (path, parse_location(path).list_filter) == ("/topics?filter=a%20b%26", "a b&")


@pytest.mark.parametrize(
    ("query", "hours"),
    [("zone=Asia%2FTokyo&offset=0", 9), ("zone=No%2FSuch&offset=-120", -2), ("zone=..%2Fx&offset=60", 1)],
)
def test_visitor_gets_the_named_zone_or_else_its_offset(query: str, hours: int) -> None:
    assert datetime.now(visitor_zone(f"/?{query}")).utcoffset() == timedelta(hours=hours)


@pytest.mark.parametrize("query", ["", "zone=Asia", "offset=x", "offset=1440", f"offset={10**30}"])
def test_invalid_zone_is_ignored(query: str) -> None:
    assert visitor_zone(f"/?{query}") is None


def test_browser_s_back_returns_to_the_earlier_visit_of_a_page_in_the_breadcrumb():
    stack = PageStack(Location("topics"))
    for place in Location("topic", "orders"), Location("tail", "orders"):
        stack.go(place)
    stack.return_to(configs := Location("topic", "orders", "configuration"))
    assert stack.places == (Location("topics"), configs)
    stack.return_to(Location("groups"))
    assert stack.places == (Location("groups"),)
