import pytest

from ktui.tui.actions.page_stack import Location, PageStack, ScreenName
from ktui.tui.console.settings import ConsoleSettings

TOPICS = Location(ScreenName.TOPICS)
ORDERS = Location(ScreenName.TOPIC, "orders")
BROKER = Location(ScreenName.BROKER, 2)


def test_back_navigation_returns_through_the_visited_pages() -> None:
    stack = PageStack(TOPICS)
    assert not stack.can_go_back
    assert stack.back() == TOPICS
    stack.go(ORDERS)
    stack.go(ORDERS)
    stack.go(BROKER)
    assert stack.back() == ORDERS
    assert stack.back() == TOPICS
    assert not stack.can_go_back


def test_opening_a_top_level_screen_clears_the_back_history() -> None:
    stack = PageStack(TOPICS)
    stack.go(ORDERS)
    stack.start(Location(ScreenName.PROBLEMS))
    assert not stack.can_go_back


def test_back_navigation_skips_the_pages_of_a_deleted_topic() -> None:
    stack = PageStack(TOPICS)
    stack.go(ORDERS)
    stack.go(BROKER)
    stack.go(Location(ScreenName.TOPIC, "orders", "configuration"))
    stack.forget(ORDERS)
    assert stack.here == BROKER
    assert stack.back() == TOPICS


def test_initial_screen_is_the_overview_unless_a_screen_or_topic_is_requested() -> None:
    assert ConsoleSettings("x").initial_location == Location(ScreenName.OVERVIEW)
    assert ConsoleSettings("x", first_screen="problems").initial_location == Location(ScreenName.PROBLEMS)
    assert ConsoleSettings("x", first_topic="orders").initial_location == ORDERS
    with pytest.raises(ValueError, match="nonsense"):
        _ = ConsoleSettings("x", first_screen="nonsense").initial_location
